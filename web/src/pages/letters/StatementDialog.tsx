import { i18n } from "@lingui/core";
import { useState } from "react";
import { api } from "../../api/client";
import { saveAs } from "../../api/download";
import { DateInput } from "../../ui/DateInput";
import { isoDate } from "../../ui/dates";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { HeldBillingAlert } from "../reviews/HeldBillingAlert";

interface Props {
  id: string; // of the account
  title: string;
  lastDay?: string; // YYYY-MM-DD; today by default
  onClose: () => void;
}

// StatementDialog downloads an account's statement for a period, which is at first the month up to lastDay.
export default function StatementDialog({ id, title, lastDay = isoDate(new Date()), onClose }: Props) {
  const [from, setFrom] = useState(`${lastDay.slice(0, 8)}01`);
  const [to, setTo] = useState(lastDay);
  const name = `${i18n.t("Statement of account")} · ${title}`;
  const download = () =>
    api.getResponse("/account/{id}/statement", { path: { id }, query: { from, to } }).then(saveAs(`${name} ${to}.pdf`));
  return (
    <ActionDialog title={name} label={i18n.t("Download PDF")} action={download} onClose={onClose}>
      <HeldBillingAlert />
      <DateInput required label={i18n.t("From")} value={from} onChange={setFrom} />
      <DateInput required label={i18n.t("To")} value={to} onChange={setTo} />
    </ActionDialog>
  );
}
