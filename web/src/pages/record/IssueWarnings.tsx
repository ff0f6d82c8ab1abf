import { i18n } from "@lingui/core";
import { Alert, Loader, Stack, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { queryClient, useEntity, useItem } from "../../api/hooks";
import { etagOf, mutate, type Op, updateRecord } from "../../api/records";
import { useSidebar } from "../../api/sidebar";
import type { Api, Item } from "../../api/types";
import { ClockWarning } from "../../ui/ClockWarning";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { Input } from "../../ui/Input";
import { type InputValue, isEmpty, toApiValue, toInputValue } from "../../ui/inputValue";

type Warning = Api["DocumentWarning"];

const messages = (): Record<string, string> => ({
  seller: i18n.t("Your company’s name, address, and tax ID are missing."),
  seller_address: i18n.t("Your company’s address is incomplete."),
  seller_tax_number: i18n.t("Your company’s tax ID is missing."),
  seller_tax_format: i18n.t("Your company’s tax ID does not have its country’s format."),
  bank_details: i18n.t("Your company’s bank details are missing."),
  late_payment: i18n.t(
    "In France, an invoice must state the late payment penalties and the recovery fee. Enter them as the footer.",
  ),
  buyer_address: i18n.t("The customer’s billing address is incomplete."),
  buyer_tax_number: i18n.t("The customer is exempt from tax, but has no VAT number."),
  buyer_tax_format: i18n.t("The customer’s VAT number does not have its country’s format."),
  due_date: i18n.t("The payment terms give no due date."),
  line_tax: i18n.t("A line has no tax rate."),
  freight_tax: i18n.t("The freight has no tax rate."),
  exempt_taxed: i18n.t("The customer is exempt from tax, but tax is charged."),
  exchange_rate: i18n.t("There is no exchange rate to show the tax in your company’s currency."),
  font: i18n.t(
    "The PDF needs a font that is not installed on the server. Ask an administrator to install a package such as fonts-noto-core or fonts-noto-cjk and to restart the server.",
  ),
});

// useIssueWarnings loads what a document lacks, and holds the values that the user enters to complete it.
export function useIssueWarnings(entity: string, id: string, enabled = true) {
  const { data, error, isLoading, refetch } = useQuery({
    queryKey: ["warnings", entity, id],
    queryFn: ({ signal }) => api.get(`/${entity as "invoice"}/{id}/warnings`, { path: { id }, signal }),
    enabled,
    gcTime: 0,
  });
  const [corrections, setCorrections] = useState<Record<string, Op | undefined>>({});
  const saveCorrections = async () => {
    const ops = Object.values(corrections).filter((op) => op !== undefined);
    if (ops.length === 0) return;
    await mutate(`${entity}.complete`, ops);
    setCorrections({});
    const before = data?.items.map((w) => w.code);
    const after = await refetch({ throwOnError: true });
    if (after.data?.items.some((w) => corrections[w.code] || !before?.includes(w.code)))
      throw new Error(i18n.t("Your entries were saved. Check the remaining warnings, then continue."));
  };
  const correct = (code: string, op?: Op) => setCorrections({ ...corrections, [code]: op });
  return { items: data?.items ?? [], error, isLoading, correct, saveCorrections };
}

export function IssueWarnings({ items, error, isLoading, correct }: ReturnType<typeof useIssueWarnings>) {
  if (isLoading) return <Loader size="xs" />;
  if (items.length === 0) return <ErrorAlert error={error} />;
  return (
    <Alert
      color="orange"
      variant="default"
      role="status"
      title={i18n.t("Check these details. They cannot be changed after issuing.")}
    >
      <Stack gap="xs">
        {items.map((w) => (
          <div key={w.code}>
            <Text size="sm">{messages()[w.code] ?? w.message}</Text>
            {(w.entity === "account" || w.entity === "letterhead" || w.code === "buyer_address") && (
              <Correction {...w} onChange={(op) => correct(w.code, op)} />
            )}
          </div>
        ))}
      </Stack>
    </Alert>
  );
}

function Correction({ entity = "", record = "", field: name, onChange }: Warning & { onChange: (op?: Op) => void }) {
  const field = useEntity(entity)?.fields.find((f) => f.name === name);
  const item = useItem(entity, record).data;
  const canEdit = useSidebar(entity, record).can_edit;
  const [typed, setTyped] = useState<InputValue>();
  if (!field || !item || !canEdit || field.read_only) return null;
  const change = (value: InputValue) => {
    const fields = { [field.name]: toApiValue(field, value) };
    setTyped(value);
    onChange(isEmpty(value) ? undefined : { op: "patch", entity, record, etag: etagOf(item), fields });
  };
  return <Input field={field} label="" value={typed ?? toInputValue(field, item[field.name])} onChange={change} />;
}

// IssueDialog issues a draft invoice or credit note.
export function IssueDialog({ entity, item, onClose }: { entity: string; item: Item; onClose: () => void }) {
  const warnings = useIssueWarnings(entity, item.id);
  const issue = async () => {
    await warnings.saveCorrections();
    await updateRecord(entity, item.id, etagOf(item), { status: "issued" });
    await queryClient.invalidateQueries({ queryKey: ["item", entity, item.id] });
  };
  if (warnings.isLoading) return <Loader size="xs" />;
  return (
    <ActionDialog title={String(item.number ?? "")} label={i18n.t("Mark as issued")} action={issue} onClose={onClose}>
      <Text size="sm">{i18n.t("An issued document cannot be changed.")}</Text>
      <ClockWarning />
      <IssueWarnings {...warnings} />
    </ActionDialog>
  );
}
