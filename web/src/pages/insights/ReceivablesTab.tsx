import { i18n } from "@lingui/core";
import { api } from "../../api/client";
import { useCanExport } from "../../api/currentUser";
import type { Api } from "../../api/types";
import { formatFullDate } from "../../ui/dates";
import { AnchorLink } from "../../ui/links";
import { Panel } from "../../ui/Panel";
import { ReportExportMenu } from "../../ui/report/ReportExportMenu";
import { formatMoney } from "../../ui/Value";
import { HeldBillingAlert } from "../reviews/HeldBillingAlert";
import { Analysis } from "./Analysis";
import { type Column, DataTable } from "./DataTable";
import { StatementButton } from "./StatementButton";
import { useAnalysis } from "./useAnalysis";

type Row = Api["ReceivableRow"];

const amountColumn = (label: string, amountOf: (row: Row) => string | undefined): Column<Row> => ({
  label,
  cell: (row) => {
    const amount = amountOf(row) ?? "0";
    return Number(amount) === 0 ? "–" : formatMoney({ amount, currency: row.currency });
  },
});

const customer = ({ account, currency }: Row) =>
  account ? (
    <AnchorLink to="/$entity/$id" params={{ entity: "account", id: account.id }} inherit>
      {account.title || account.id}
    </AnchorLink>
  ) : (
    <b>{`${i18n.t("Total")} · ${currency}`}</b>
  );

// ReceivablesTab shows what each customer owed at the end of the page's as-of date.
export default function ReceivablesTab() {
  const query = useAnalysis("/analytics/receivables", {});
  const canExport = ["invoice", "payment", "credit_note"].every(useCanExport());
  const exportMenu = (day: string) => (
    <ReportExportMenu
      name={`${i18n.t("Receivables")} ${day}`}
      request={(format) => api.getResponse("/reports/receivables/file", { query: { ...format, as_of: day } })}
    />
  );
  const columns: Column<Row>[] = [
    { label: i18n.t("Customer"), cell: customer },
    amountColumn(i18n.t("Not yet due"), (row) => row.not_due),
    ...[0, 1, 2].map((i) =>
      amountColumn(i18n.t("{from}–{to} days overdue", { from: 30 * i + 1, to: 30 * i + 30 }), (row) => row.overdue[i]),
    ),
    amountColumn(i18n.t("Over 90 days overdue"), (row) => row.overdue[3]),
    amountColumn(i18n.t("Unapplied credit"), (row) => row.credit),
    amountColumn(i18n.t("Balance"), (row) => row.balance),
    {
      label: i18n.t("Statement of account"),
      cell: ({ account }) =>
        account && <StatementButton id={account.id} title={account.title ?? ""} lastDay={query.data?.data.as_of} />,
    },
  ];
  return (
    <Analysis query={query}>
      {(report) => (
        <>
          <HeldBillingAlert />
          <Panel
            title={i18n.t("Receivables")}
            note={formatFullDate(report.as_of)}
            actions={canExport && exportMenu(report.as_of)}
          >
            <DataTable label={i18n.t("Receivables")} rows={[...report.totals, ...report.rows]} columns={columns} />
          </Panel>
        </>
      )}
    </Analysis>
  );
}
