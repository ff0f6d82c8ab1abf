import { i18n } from "@lingui/core";
import { Button, Group, Stack, Text, Title } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { type SyntheticEvent, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { fetchPage } from "../../api/client";
import { useSession } from "../../api/currentUser";
import { fetchItem, queryClient, useCompanyCurrency, useItem } from "../../api/hooks";
import { createdKey, createOrUpdate, type Fields, newID } from "../../api/records";
import type { Entity, Field, Money, RecordRef } from "../../api/types";
import { isoDate } from "../dates";
import { useDraft } from "../draft";
import { ErrorAlert } from "../ErrorAlert";
import { Input } from "../Input";
import { type InputValue, isEmpty, isMultiline, toApiValue, toDateTimeLocal, toInputValue } from "../inputValue";
import { fieldsNamed } from "../labels";
import css from "../parts.module.css";
import { groupsOf, inGroup, initialStage } from "../stages";
import { titleOf } from "../title";
import { FormContext } from "./context";
import { type FieldErrors, serverErrors, validateFields } from "./errors";
import { overpaymentCheck } from "./overpayment";
import { PossibleDuplicates } from "./PossibleDuplicates";

export interface NewRecordProps {
  entity: Entity;
  draftKey: string;
  prefill?: Fields; // initial API values, with links as {id, title}
  onCreated: (record: RecordRef) => void;
  onCreatedAndNew?: (record: RecordRef) => void; // adds the button "Save and new"
  onDiscard?: () => void;
}

const daysToClose = 30;

// initialValue returns the value of a field before the user edits it.
function initialValue(entity: Entity, field: Field, prefill: Fields): InputValue {
  if (field.name in prefill) return toInputValue(field, prefill[field.name]);
  if (field.default !== undefined) return toInputValue(field, field.default);
  const now = new Date();
  if (entity.name === "opportunity" && field.name === "close_date") return isoDate(now, daysToClose);
  if (field.required && field.kind === "instant") return toDateTimeLocal(now);
  if (field.required && field.kind === "date") return isoDate(now);
  return toInputValue(field, undefined);
}

// useDefaultCurrency returns the currency of a new amount: that of the account, or else the organization's. Until an
// account is chosen, the user's latest account that has a currency stands in for it.
function useDefaultCurrency(account?: RecordRef | null): string {
  const company = useCompanyCurrency();
  const chosen = useItem("account", account?.id ?? "");
  const userID = useSession().data?.user?.id;
  const params = {
    filter: `owner == "${userID}" && currency != null`,
    sort: "-created_at",
    fields: "currency",
    limit: 1,
  };
  const usual = useQuery({
    queryKey: ["usual currency", userID],
    queryFn: () => fetchPage("account", params),
    enabled: userID !== undefined,
  });
  return chosen.isLoading || usual.isLoading
    ? ""
    : String(chosen.data?.currency ?? (account ? undefined : usual.data?.items[0]?.currency) ?? company);
}

// NewRecordForm enters a new record. It shows the entity's quick-create fields, and the others on request.
export function NewRecordForm({
  entity,
  draftKey,
  prefill = {},
  onCreated,
  onCreatedAndNew,
  onDiscard,
}: NewRecordProps) {
  const draft = useDraft(draftKey);
  const form = useRef<HTMLFormElement>(null);
  const [errors, setErrors] = useState<FieldErrors>({});
  const [saving, setSaving] = useState(false);
  const [checkOverpayment] = useState(overpaymentCheck);
  const [newRecordID] = useState(newID);
  const id = draft.etag || newRecordID; // a new record has no ETag, so its draft stores the record's ID there
  const { create, page = [] } = entity.effective_layout;
  const writable = (names?: string[] | null) => fieldsNamed(entity, names).filter((f) => !f.read_only);
  const onPage = writable(page.flatMap((s) => s.fields ?? []));
  const isNeeded = (f: Field) => f.name in prefill || (f.required && !f.series && f.default === undefined);
  const withGroup = (f: Field) => (groupsOf(f).length > 1 ? [...writable([f.within ?? ""]), f] : f);
  const shortFields = [
    ...new Set([
      ...writable(create)
        .filter((f) => !f.series)
        .flatMap(withGroup),
      ...onPage.filter(isNeeded),
    ]),
  ];
  const otherSections = page
    .map((s) => ({ label: s.label, fields: writable(s.fields).filter((f) => !shortFields.includes(f)) }))
    .filter((s) => s.fields.length > 0);
  const otherFields = otherSections.flatMap((s) => s.fields);
  const [showAll, setShowAll] = useState(() => otherFields.some((f) => f.name in draft.typed));
  const fields = [...shortFields, ...otherFields];
  const typed = {
    ...Object.fromEntries(fields.map((f) => [f.name, initialValue(entity, f, prefill)])),
    ...draft.typed,
  };
  for (const f of fields.filter((f) => f.within)) Object.assign(typed, initialStage(f, typed));
  const account = typed.account as RecordRef | null | undefined;
  const accountRef = useRef(account);
  accountRef.current = account;
  const defaultCurrency = useDefaultCurrency(account);
  const currency = String(typed.currency || defaultCurrency);
  // An amount follows the default currency until the user enters another. Its draft has no currency until then.
  const [editedCurrencies] = useState(new Set<string>());
  for (const f of fields.filter((f) => f.money && !editedCurrencies.has(f.name))) {
    const money = typed[f.name] as Money;
    typed[f.name] = { ...money, currency: money.currency || currency };
  }

  const onChange = async (field: Field, value: InputValue) => {
    if (field.money && (value as Money).currency !== (typed[field.name] as Money).currency)
      editedCurrencies.add(field.name);
    const followsDefault = field.money && !editedCurrencies.has(field.name) && (value as Money).currency === currency;
    draft.type(field, followsDefault ? { ...(value as Money), currency: "" } : value, newID());
    const accountField = fields.find((f) => f.name === "account");
    if (field.target !== "contact" || !value || !accountField) return;
    const contact = await fetchItem("contact", (value as RecordRef).id).catch(() => undefined);
    if (contact?.account && !accountRef.current)
      draft.type(accountField, toInputValue(accountField, contact.account), newID());
  };

  const showErrors = (found: FieldErrors) => {
    flushSync(() => {
      setErrors(found);
      if (otherFields.some((f) => found[f.name])) setShowAll(true);
    });
    const first = fields.find((f) => found[f.name]);
    form.current?.querySelector<HTMLElement>(`[name="${first?.name}"]`)?.focus();
    return first !== undefined;
  };

  const save = async (event: SyntheticEvent, onSaved = onCreated) => {
    event.preventDefault();
    event.stopPropagation(); // the form may have been opened from another form
    const hasCustomer = entity.name === "invoice" && typed.contact; // the server finds or creates the account
    const checked = fields.filter((f) => !(hasCustomer && f.name === "account"));
    if (showErrors(validateFields(checked, typed)) || saving) return;
    setSaving(true);
    try {
      const filledFields = fields.filter((f) => !isEmpty(typed[f.name] ?? null));
      const values = Object.fromEntries(filledFields.map((f) => [f.name, toApiValue(f, typed[f.name] ?? null)]));
      const invoice = entity.name === "payment" && (typed.invoice as RecordRef | null);
      const warning = invoice && checkOverpayment(values.amount, (await fetchItem("invoice", invoice.id)).balance);
      if (warning) {
        showErrors({ amount: warning });
        return setSaving(false);
      }
      const written = await createOrUpdate(entity, id, values);
      draft.drop();
      const createdID = written.record?.id ?? id; // the server derives some IDs from field values
      queryClient.setQueryData(createdKey(createdID), written);
      onSaved({ id: createdID, title: written.record ? titleOf(entity, written.record) : "" });
    } catch (error) {
      showErrors(serverErrors(entity, error));
      setSaving(false);
    }
  };

  const firstToFill = shortFields.find((f) => !(f.name in prefill)) ?? shortFields[0];
  const inputs = (group: Field[]) => (
    <div className={css.form}>
      {group.map((field) => (
        <div key={field.name} className={isMultiline(field) ? css.wide : undefined}>
          <Input
            field={inGroup(field, typed)}
            value={typed[field.name] ?? null}
            onChange={(value) => onChange(field, value)}
            error={errors[field.name]}
            focus={field === firstToFill}
          />
        </div>
      ))}
    </div>
  );
  return (
    <FormContext value={{ entity: entity.name, account }}>
      <form
        ref={form}
        noValidate
        onSubmit={save}
        onKeyDown={(e) => e.key === "Enter" && (e.ctrlKey || e.metaKey) && save(e)}
      >
        <Stack gap="sm">
          {inputs(shortFields)}
          {showAll &&
            otherSections.map((section) => (
              <section key={section.label} aria-label={section.label}>
                <Title order={2} size="h5" my="xs">
                  {section.label}
                </Title>
                {inputs(section.fields)}
              </section>
            ))}
          <PossibleDuplicates entity={entity} typed={typed} />
          <ErrorAlert error={errors[""]} p="xs" />
          {!draft.persisted && (
            <Text size="sm">{i18n.t("This draft is too large to keep in the browser. Save it before you leave.")}</Text>
          )}
          <Group gap="xs">
            <Button type="submit" loading={saving}>
              {i18n.t("Save")}
            </Button>
            {onCreatedAndNew && (
              <Button variant="default" disabled={saving} onClick={(e) => save(e, onCreatedAndNew)}>
                {i18n.t("Save and new")}
              </Button>
            )}
            <Button
              variant="default"
              disabled={saving}
              onClick={() => {
                draft.drop();
                setErrors({});
                onDiscard?.();
              }}
            >
              {i18n.t("Discard")}
            </Button>
            {!showAll && otherFields.length > 0 && (
              <Button variant="subtle" ms="auto" onClick={() => setShowAll(true)}>
                {i18n.t("Show all fields")}
              </Button>
            )}
          </Group>
        </Stack>
      </form>
    </FormContext>
  );
}
