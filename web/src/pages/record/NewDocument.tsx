import { i18n } from "@lingui/core";
import { Button, Group, Paper, Skeleton, Stack, Text, Title } from "@mantine/core";
import { useNavigate, useRouterState, useSearch } from "@tanstack/react-router";
import { type KeyboardEvent, useEffect, useEffectEvent, useRef, useState } from "react";
import { api } from "../../api/client";
import { fetchItem, queryClient, useCompanyCurrency, useEntity, useSchema } from "../../api/hooks";
import { createdKey, mutate, newID, type Op } from "../../api/records";
import type { Entity, Field, Item, Money, RecordRef } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { FormContext } from "../../ui/form/context";
import { type FieldErrors, validateFields } from "../../ui/form/errors";
import { MayCreate } from "../../ui/form/MayCreate";
import { newLabel } from "../../ui/form/newRecord";
import { Input } from "../../ui/Input";
import { type InputValue, isEmpty, toApiValue, toDateTimeLocal, toInputValue } from "../../ui/inputValue";
import { fieldsNamed } from "../../ui/labels";
import { PageHeader } from "../../ui/Panel";
import css from "../../ui/parts.module.css";
import { childrenQuery, lineEntityOf } from "./document";
import { LinesEditor } from "./Lines";
import { cellValue, numericFields } from "./rows";
import { addLine, focusCell } from "./Sheet";
import { LineAlerts, Totals } from "./Totals";
import { useLines } from "./useLines";
import { useLookups } from "./useLookups";

const formFieldNames = [
  "account",
  "contact",
  "quote_date",
  "order_date",
  "valid_until",
  "required_date",
  "purchase_order",
  "payment_terms",
  "currency",
  "discount",
  "freight",
];
const addressFieldNames = ["billing_address", "shipping_address"];
const accountFieldNames = ["billing_address", "shipping_address", "payment_terms", "currency", "price_book"]; // copied from the account

// NewDocument creates a quote or order together with its lines in one mutation.
export function NewDocument() {
  const name = useRouterState({ select: (s) => s.location.pathname.split("/").at(-2) ?? "" });
  const entity = useEntity(name);
  const lineEntity = lineEntityOf(useSchema().data?.entities ?? [], name);
  if (!entity || !lineEntity) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  return (
    <MayCreate key={name} entity={name}>
      <NewDocumentForm entity={entity} lineEntity={lineEntity} />
    </MayCreate>
  );
}

function NewDocumentForm({ entity, lineEntity }: { entity: Entity; lineEntity: Entity }) {
  const prefill = useSearch({ strict: false });
  const navigate = useNavigate();
  const source = (prefill.opportunity as RecordRef | undefined)?.id; // each opportunity has its own draft
  const draftKey = [entity.name, "new", source].filter(Boolean).join("/");
  const draft = useDraft(draftKey);
  const linesDraft = useDraft(`${draftKey}/lines`);
  const [newRecordID] = useState(newID);
  const id = draft.etag || newRecordID; // a new record has no ETag, so its draft stores the record's ID there
  const [errors, setErrors] = useState<FieldErrors>({});
  const [saving, setSaving] = useState(false);
  const [restored, setRestored] = useState(Boolean(draft.etag));
  // editedFields holds the fields that were changed since the account was chosen. Each choice starts a new set.
  const editedFields = useRef(new Set<string>());
  const discard = () => {
    editedFields.current = new Set();
    draft.drop();
    linesDraft.drop();
    setErrors({});
    setRestored(false);
  };

  const requiredCustomFieldNames = entity.fields
    .filter((f) => f.required && f.id > 1000 && !f.read_only && !f.retired)
    .map((f) => f.name);
  // The server gives a contact without an account a personal one.
  const hasContact = Boolean("contact" in draft.typed ? draft.typed.contact : prefill.contact);
  const fields = fieldsNamed(entity, [...formFieldNames, ...requiredCustomFieldNames]).map((f) => {
    if (f.name === "freight") return { ...f, money: false }; // it is always in the document's currency
    return f.name === "account" && hasContact ? { ...f, required: false } : f;
  });
  const addressFields = fieldsNamed(entity, addressFieldNames);
  const hiddenFields = fieldsNamed(entity, ["price_book", "opportunity"]);
  const allFields = [...fields, ...addressFields, ...hiddenFields];
  const today = toDateTimeLocal(new Date()).slice(0, 10);
  const defaults: Record<string, unknown> = { currency: useCompanyCurrency() };
  const initialValue = (f: Field) =>
    prefill[f.name] ?? defaults[f.name] ?? (f.required && f.kind === "date" ? today : undefined);
  const typed = {
    ...Object.fromEntries(allFields.map((f) => [f.name, toInputValue(f, initialValue(f))])),
    ...draft.typed,
  };
  const values = Object.fromEntries(
    allFields.filter((f) => !isEmpty(typed[f.name] ?? null)).map((f) => [f.name, toApiValue(f, typed[f.name] ?? null)]),
  );
  const valid = Object.keys(validateFields(allFields, typed)).length === 0;
  const createOp: Op = { op: "create", entity: entity.name, record: id, fields: values };
  const currency = String(values.currency ?? defaults.currency).toUpperCase();
  const editor = useLines({
    document: entity,
    id,
    line: lineEntity,
    currency,
    status: "draft",
    items: noItems,
    draft: linesDraft,
    documentOps: valid && !saving ? [createOp] : undefined,
    canPreview: valid && !saving,
  });
  const lookups = useLookups(() => void save());
  const busy = saving || lookups.waiting;

  // copyFromAccount copies the addresses, payment terms, currency and price book of an account into the
  // draft, except those that the user has changed since choosing it.
  const copyFromAccount = (accountID: string) => {
    const edited = editedFields.current;
    return lookups.run(async () => {
      const account = await api.get("/{entity}/{id}", { path: { entity: "account", id: accountID } });
      if (edited !== editedFields.current) return;
      for (const f of allFields.filter((f) => accountFieldNames.includes(f.name) && !edited.has(f.name)))
        draft.type(f, toInputValue(f, account[f.name] ?? defaults[f.name]), newID());
    });
  };
  const chosen = useRef({ account: values.account, contact: values.contact });
  chosen.current = { account: values.account, contact: values.contact };
  // copyFromContact chooses the account of a contact, unless the user has chosen one, or another contact.
  const copyFromContact = async (contactID: string) => {
    chosen.current.contact = contactID; // a cached contact can arrive before the next render
    const account = (await fetchItem("contact", contactID).catch(() => undefined))?.account as RecordRef | undefined;
    if (!account?.id || chosen.current.account || chosen.current.contact !== contactID) return;
    for (const f of fieldsNamed(entity, ["account"])) draft.type(f, toInputValue(f, account), newID());
    await copyFromAccount(account.id);
  };
  const onFieldChange = (field: Field, value: InputValue) => {
    draft.type(field, value, newID());
    if (field.name === "account") editedFields.current = new Set();
    editedFields.current.add(field.name);
    const linkedID = (value as { id: string } | null)?.id;
    if (linkedID && field.name === "account") copyFromAccount(linkedID);
    if (linkedID && field.name === "contact") lookups.run(() => copyFromContact(linkedID));
  };
  // copyFromOpportunity copies the lines of an opportunity. One without lines becomes a single line.
  const copyFromOpportunity = async (opportunityID: string) => {
    const [deal, lines] = await Promise.all([
      fetchItem("opportunity", opportunityID),
      queryClient.fetchQuery(childrenQuery("opportunity_line", "opportunity", opportunityID)).catch(() => []),
    ]);
    const amount = deal.amount as Money | undefined;
    const sources =
      lines.length > 0 || !amount
        ? lines
        : [{ ...deal, product: undefined, description: deal.name, unit_price: amount }];
    const copied = fieldsNamed(lineEntity, ["product", "description", "tax_code", ...numericFields]);
    const cells = (item: Item) =>
      copied.filter((f) => item[f.name] !== undefined).map((f) => [f.name, cellValue({ key: "", item, typed: {} }, f)]);
    editor.sheet.add(
      sources.map((item) => ({ ...Object.fromEntries(cells(item)), priced_in: amount?.currency ?? "" })),
    );
    if (!amount?.currency || editedFields.current.has("currency")) return;
    for (const f of fieldsNamed(entity, ["currency"])) onFieldChange(f, amount.currency);
  };
  // A form that was opened from a customer or an opportunity starts with its values, unless there is a draft.
  const [copying, setCopying] = useState(
    () => !draft.etag && Boolean(prefill.account ?? prefill.contact ?? prefill.opportunity),
  );
  const copyPrefill = useEffectEvent(async () => {
    const [accountID, contactID, opportunityID] = [prefill.account, prefill.contact, prefill.opportunity].map(
      (ref) => (ref as RecordRef | undefined)?.id,
    );
    if (accountID) await copyFromAccount(accountID);
    else if (contactID) await copyFromContact(contactID);
    if (opportunityID && editor.sheet.rows.length === 0)
      await copyFromOpportunity(opportunityID).catch(editor.showError);
    setCopying(false);
  });
  useEffect(() => {
    if (copying) copyPrefill();
  }, [copying]);
  // An opportunity provides the customer, so the user continues with the lines.
  const focusLines = useEffectEvent(() => {
    const [first] = editor.sheet.rows;
    if (first) focusCell(first.key, "product");
    else addLine(editor.sheet, lineEntity);
  });
  useEffect(() => {
    if (source && !copying) queueMicrotask(() => focusLines()); // addLine cannot flush during an effect
  }, [source, copying]);

  const save = async (): Promise<void> => {
    const invalid = validateFields(allFields, typed);
    setErrors(invalid);
    const firstInvalid = fields.find((f) => invalid[f.name]);
    if (firstInvalid) document.getElementsByName(firstInvalid.name)[0]?.focus();
    if (firstInvalid || saving || copying || !editor.validate()) return;
    setSaving(true);
    try {
      const written = await mutate(`${entity.name}.create`, [createOp, ...editor.ops]);
      draft.drop();
      linesDraft.drop();
      queryClient.setQueryData(createdKey(id), written);
      navigate({ to: "/$entity/$id", params: { entity: entity.name, id }, replace: true });
    } catch (error) {
      editor.showError(error);
      setSaving(false);
    }
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    lookups.requestSave();
  };
  const renderInput = (f: Field, focus = false) => (
    <Input
      key={f.name}
      field={f}
      value={typed[f.name] ?? null}
      onChange={(value) => onFieldChange(f, value)}
      error={errors[f.name]}
      focus={focus}
    />
  );

  return (
    <Stack gap="md" onKeyDown={onKeyDown}>
      <PageHeader title={newLabel(entity)} />
      {restored && (
        <Group gap="xs" role="status">
          <Text size="sm">{i18n.t("Your unsaved draft was restored.")}</Text>
          <Button variant="default" size="xs" disabled={busy} onClick={discard}>
            {i18n.t("Start over")}
          </Button>
        </Group>
      )}
      <Paper component="section" withBorder radius="lg" p="md" aria-label={entity.label}>
        <FormContext value={{ entity: entity.name, account: typed.account as RecordRef | null }}>
          <div className={css.form}>{fields.map((f, i) => renderInput(f, i === 0))}</div>
        </FormContext>
      </Paper>
      <Paper component="section" withBorder radius="lg" p="md" aria-label={lineEntity.plural}>
        <Title order={2} size="h5" mb="xs">
          {lineEntity.plural}
        </Title>
        <LinesEditor
          document={entity}
          account={typed.account}
          lineEntity={lineEntity}
          currency={currency}
          editor={editor}
          runLookup={lookups.run}
        />
        {!values.account && !hasContact && editor.sheet.rows.length > 0 && (
          <Text size="sm" mt="xs">
            {i18n.t("Choose an account to see prices and totals.")}
          </Text>
        )}
        <Totals document={entity} item={editor.documentPreview} />
        <LineAlerts editor={editor} />
        <Group gap="sm" mt="sm">
          <Button onClick={lookups.requestSave} loading={busy || copying}>
            {i18n.t("Save")}
          </Button>
          <Button variant="default" disabled={busy} onClick={discard}>
            {i18n.t("Discard")}
          </Button>
          {!(draft.persisted && linesDraft.persisted) && (
            <Text size="sm">{i18n.t("This draft is too large to keep in the browser. Save it before you leave.")}</Text>
          )}
        </Group>
      </Paper>
      <Paper component="section" withBorder radius="lg" p="md" aria-label={i18n.t("Addresses")}>
        <div className={css.form}>{addressFields.map((f) => renderInput(f))}</div>
      </Paper>
    </Stack>
  );
}

const noItems: Item[] = [];
