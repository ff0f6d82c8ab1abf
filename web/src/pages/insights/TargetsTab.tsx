import { i18n } from "@lingui/core";
import { Button, Group, Modal, NativeSelect, Progress, Stack, Text, TextInput } from "@mantine/core";
import { keepPreviousData, useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api, withRevision } from "../../api/client";
import { useCanCreate } from "../../api/currentUser";
import { queryClient, useEntity } from "../../api/hooks";
import type { Api } from "../../api/types";
import { isoDate } from "../../ui/dates";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { dateFormat } from "../../ui/format";
import { Input } from "../../ui/Input";
import { type InputValue, localizeDecimal, parseNumber, toApiValue } from "../../ui/inputValue";
import { Panel } from "../../ui/Panel";
import { DrillDownLink } from "../../ui/report/ReportTable";
import { Tag } from "../../ui/Tag";
import { useLookup } from "../../ui/useLookup";
import { formatDecimal, formatMoney } from "../../ui/Value";
import { Analysis, Figures, Settings } from "./Analysis";
import { DataTable } from "./DataTable";
import { formatNumber, formatPercent } from "./format";
import { Choice } from "./settings";
import { useSetting } from "./useAnalysis";

type Row = Api["TargetRow"];

const monthOf = (date: Date) => isoDate(date).slice(0, 7);

// monthOptions labels the months from two years before the given one to a year after it.
function monthOptions(around: string): Record<string, string> {
  const [year = 0, month = 0] = around.split("-").map(Number);
  const dates = Array.from({ length: 37 }, (_, i) => new Date(year, month - 25 + i, 15));
  return Object.fromEntries(dates.map((d) => [monthOf(d), dateFormat({ month: "long", year: "numeric" }).format(d)]));
}

const lengthOptions = (): Record<string, string> =>
  Object.fromEntries([1, 3, 6, 12].map((n) => [n, i18n.t("{n, plural, one {# month} other {# months}}", { n })]));

const selectData = (options: Record<string, string>) =>
  Object.entries(options).map(([value, label]) => ({ value, label }));

export default function TargetsTab() {
  const current = monthOf(new Date());
  const [chosen, setMonth] = useSetting("month", current);
  const month = /^\d{4}-\d\d$/.test(chosen) ? chosen : current;
  const [months, setMonths] = useSetting("months", "1");
  const [site, setSite] = useSetting("site");
  const sites = { "": i18n.t("All sites"), ...useLookup("site.name").data };
  const [editing, setEditing] = useState<Partial<Row>>();
  const canEdit = useCanCreate()("sales_target");
  const query = useQuery({
    queryKey: ["list", "sales_target", "report", month, months, site],
    queryFn: async ({ signal }) =>
      withRevision<Api["TargetReport"]>(
        await api.getResponse("/analytics/targets", { query: { month, months: Number(months), site }, signal }),
      ),
    placeholderData: keepPreviousData,
    staleTime: 0,
  });
  return (
    <>
      <Settings>
        <Choice label={i18n.t("First month")} options={monthOptions(month)} value={month} onChange={setMonth} />
        <Choice label={i18n.t("Period")} options={lengthOptions()} value={months} onChange={setMonths} />
        <Choice label={i18n.t("Site")} options={sites} value={site} onChange={setSite} />
        {canEdit && (
          <Button size="xs" onClick={() => setEditing({})}>
            {i18n.t("Set target")}
          </Button>
        )}
      </Settings>
      <Analysis query={query}>
        {(report) => <Targets report={report} onEdit={canEdit ? setEditing : undefined} />}
      </Analysis>
      <Modal opened={!!editing} onClose={() => setEditing(undefined)} title={i18n.t("Set target")}>
        {editing && (
          <TargetForm
            row={editing}
            period={{ month, months }}
            currency={query.data?.data.currency}
            onSaved={() => setEditing(undefined)}
          />
        )}
      </Modal>
    </>
  );
}

function Targets({ report, onEdit }: { report: Api["TargetReport"]; onEdit?: (row: Row) => void }) {
  const { currency, total, undated } = report;
  const format = (amount?: string) =>
    amount === undefined ? "–" : currency ? formatMoney({ amount, currency }) : formatDecimal(amount);
  const deals = ({ amount, filter }: Api["DealSum"]) => (
    <DrillDownLink entity="opportunity" filter={filter}>
      {format(amount)}
    </DrillDownLink>
  );
  const target = (row: Row) =>
    onEdit && row.user ? (
      <Button variant="subtle" size="compact-sm" px={0} fw={400} onClick={() => onEdit(row)}>
        {row.target ? format(row.target) : i18n.t("Set target")}
      </Button>
    ) : (
      format(row.target)
    );
  return (
    <Panel title={i18n.t("Targets")} note={i18n.t("By close date")}>
      <Figures
        items={[
          [i18n.t("Sales target"), format(total.target)],
          [i18n.t("Won"), deals(total.won)],
          [i18n.t("Attainment"), formatPercent(total.attainment, 1)],
          [i18n.t("Pipeline in this period"), deals(total.pipeline)],
          [i18n.t("Open pipeline"), deals(total.open)],
        ]}
      />
      <DataTable
        label={i18n.t("Targets")}
        rows={report.rows}
        columns={[
          { label: i18n.t("Salesperson"), cell: salesperson },
          { label: i18n.t("Sales target"), cell: target },
          { label: i18n.t("Won"), cell: (r) => deals(r.won) },
          { label: i18n.t("Attainment"), cell: (r) => <Attainment ratio={r.attainment} /> },
          { label: i18n.t("Pipeline in this period"), cell: (r) => deals(r.pipeline) },
          { label: i18n.t("Open pipeline"), cell: (r) => deals(r.open) },
        ]}
      />
      {undated.count > 0 && (
        <Text size="sm">
          {i18n.t("Won without a close date, and not in the table:")}{" "}
          <DrillDownLink entity="opportunity" filter={undated.filter}>
            {formatNumber(undated.count)}
          </DrillDownLink>
        </Text>
      )}
    </Panel>
  );
}

const salesperson = (row: Row) => (
  <>
    {row.name ?? row.user ?? i18n.t("Unassigned")} {row.deactivated && <Tag color="gray">{i18n.t("Deactivated")}</Tag>}
  </>
);

const Attainment = ({ ratio }: { ratio?: number | null }) => (
  <Group gap="xs" justify="end" wrap="nowrap">
    {typeof ratio === "number" && (
      <Progress w={90} aria-label={i18n.t("Attainment")} value={Math.min(100, 100 * ratio)} />
    )}
    <Text span inherit miw={50}>
      {formatPercent(ratio, 1)}
    </Text>
  </Group>
);

interface FormProps {
  row: Partial<Row>;
  period: { month: string; months: string };
  currency?: string;
  onSaved: () => void;
}

function TargetForm({ row, period, currency, onSaved }: FormProps) {
  const userField = useEntity("sales_target")?.fields.find((f) => f.name === "user");
  const [user, setUser] = useState<InputValue>(row.user ? { id: row.user, title: row.name ?? "" } : null);
  const [month, setMonth] = useState(period.month);
  const [months, setMonths] = useState(period.months);
  const [amount, setAmount] = useState(period.months === "1" ? localizeDecimal(row.target ?? "") : "");
  const save = useMutation({
    mutationFn: async (amount: string) => {
      const id = String((userField && toApiValue(userField, user)) ?? "");
      await api.put("/analytics/targets", { body: { user: id, month, months: Number(months), amount } });
      await queryClient.invalidateQueries({ queryKey: ["list", "sales_target"] });
    },
    onSuccess: onSaved,
  });
  return (
    <Stack
      component="form"
      onSubmit={(event) => {
        event.preventDefault();
        save.mutate([parseNumber(amount) ?? amount, currency].join(" ").trim());
      }}
    >
      {userField && <Input field={userField} value={user} onChange={setUser} />}
      <Group grow>
        <NativeSelect
          label={i18n.t("First month")}
          data={selectData(monthOptions(month))}
          value={month}
          onChange={(e) => setMonth(e.currentTarget.value)}
        />
        <NativeSelect
          label={i18n.t("Period")}
          data={selectData(lengthOptions())}
          value={months}
          onChange={(e) => setMonths(e.currentTarget.value)}
        />
      </Group>
      <TextInput
        required
        inputMode="decimal"
        autoComplete="off"
        data-autofocus={row.user}
        label={i18n.t("Target per month")}
        rightSection={currency}
        rightSectionWidth={48}
        value={amount}
        onChange={(e) => setAmount(e.currentTarget.value)}
      />
      <ErrorAlert error={save.error} />
      <Group justify="end">
        {row.target && (
          <Button variant="default" onClick={() => save.mutate("")}>
            {i18n.t("Remove")}
          </Button>
        )}
        <Button type="submit" loading={save.isPending}>
          {i18n.t("Save")}
        </Button>
      </Group>
    </Stack>
  );
}
