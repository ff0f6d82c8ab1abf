import { i18n } from "@lingui/core";
import { Button, Group, Paper, Skeleton, Stack, Text, Title } from "@mantine/core";
import { useNavigate, useRouterState, useSearch } from "@tanstack/react-router";
import { type KeyboardEvent, useEffect, useRef, useState } from "react";
import { get } from "../../api/client";
import { queryClient, useEntity, useSchema } from "../../api/hooks";
import { mutate, newID, type Op } from "../../api/records";
import type { Entity, Field, Item } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { Input } from "../../ui/Input";
import { type InputValue, isEmpty, toApiValue, toDateTimeLocal, toInputValue } from "../../ui/inputValue";
import { lineEntityOf } from "./document";
import { createdKey } from "./editing";
import { type FieldErrors, validateFields } from "./errors";
import { fieldsOf } from "./Fields";
import { LinesEditor } from "./Lines";
import css from "./record.module.css";
import { LineAlerts, Totals } from "./Totals";
import { useLines } from "./useLines";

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
];
const addressFieldNames = ["billing_address", "shipping_address"];
const accountFieldNames = ["billing_address", "shipping_address", "payment_terms", "currency", "price_book"]; // copied from the account

// NewDocument creates a quote or order together with its lines in one mutation.
export function NewDocument() {
  const name = useRouterState({ select: (s) => s.location.pathname.split("/").at(-2) ?? "" });
  const entity = useEntity(name);
  const lineEntity = lineEntityOf(useSchema().data?.entities ?? [], name);
  if (!entity || !lineEntity) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  return <NewDocumentForm key={name} entity={entity} lineEntity={lineEntity} />;
}

function NewDocumentForm({ entity, lineEntity }: { entity: Entity; lineEntity: Entity }) {
  const prefill = useSearch({ strict: false }) as Record<string, unknown>;
  const navigate = useNavigate();
  const draft = useDraft(`${entity.name}/new`);
  const linesDraft = useDraft(`${entity.name}/new/lines`);
  const [newRecordID] = useState(newID);
  const id = draft.etag || newRecordID; // a new record has no ETag, so its draft stores the record's ID there
  const [errors, setErrors] = useState<FieldErrors>({});
  const [saving, setSaving] = useState(false);
  useEffect(() => {
    document.title = `${i18n.t("New: {what}", { what: entity.label })} · Tradepost`;
  }, [entity]);

  const requiredCustomFieldNames = entity.fields
    .filter((f) => f.required && f.id > 1000 && !f.read_only && !f.retired)
    .map((f) => f.name);
  const fields = fieldsOf(entity, [...formFieldNames, ...requiredCustomFieldNames]);
  const addressFields = fieldsOf(entity, addressFieldNames);
  const hiddenFields = fieldsOf(entity, ["price_book", "opportunity"]);
  const allFields = [...fields, ...addressFields, ...hiddenFields];
  const today = toDateTimeLocal(new Date()).slice(0, 10);
  const initialValue = (f: Field) => prefill[f.name] ?? (f.required && f.kind === "date" ? today : undefined);
  const typed = {
    ...Object.fromEntries(allFields.map((f) => [f.name, toInputValue(f, initialValue(f))])),
    ...draft.typed,
  };
  const values = Object.fromEntries(
    allFields.filter((f) => !isEmpty(typed[f.name] ?? null)).map((f) => [f.name, toApiValue(f, typed[f.name] ?? null)]),
  );
  const valid = Object.keys(validateFields(allFields, typed)).length === 0;
  const createOp: Op = { op: "create", entity: entity.name, record: id, fields: values };
  const editor = useLines({
    document: entity,
    id,
    line: lineEntity,
    currency: String(values.currency ?? ""),
    status: "draft",
    items: noItems,
    draft: linesDraft,
    documentOps: valid && !saving ? [createOp] : undefined,
  });

  // copyFromAccount copies the addresses, payment terms, currency and price book of an account into the
  // draft.
  const copyFromAccount = async (accountID: string) => {
    const account = await get(`account/${accountID}`).catch(() => undefined);
    for (const f of allFields.filter((f) => account && accountFieldNames.includes(f.name)))
      draft.type(f, toInputValue(f, account?.[f.name]), newID());
  };
  const onFieldChange = (field: Field, value: InputValue) => {
    draft.type(field, value, newID());
    const accountID = field.name === "account" && (value as { id: string } | null)?.id;
    if (accountID) copyFromAccount(accountID);
  };
  const copyFromAccountRef = useRef(copyFromAccount);
  copyFromAccountRef.current = copyFromAccount;
  const [initialAccount] = useState(() =>
    draft.etag ? undefined : (prefill.account as { id: string } | undefined)?.id,
  );
  useEffect(() => {
    if (initialAccount) copyFromAccountRef.current(initialAccount); // the form was opened from an account's page
  }, [initialAccount]);

  const save = async () => {
    const invalid = validateFields(allFields, typed);
    setErrors(invalid);
    const firstInvalid = fields.find((f) => invalid[f.name]);
    if (firstInvalid) document.getElementsByName(firstInvalid.name)[0]?.focus();
    if (firstInvalid || saving || !editor.validate()) return;
    setSaving(true);
    try {
      const written = await mutate(`${entity.name}.create`, [createOp, ...editor.ops]);
      draft.drop();
      linesDraft.drop();
      queryClient.setQueryData(createdKey(id), written);
      navigate({ to: "/$entity/$id", params: { entity: entity.name, id } as never, replace: true });
    } catch (error) {
      editor.showError(error);
      setSaving(false);
    }
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    save();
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
      <Title order={1}>{i18n.t("New: {what}", { what: entity.label })}</Title>
      <Paper component="section" withBorder p="md" aria-label={entity.label}>
        <div className={css.form}>{fields.map((f, i) => renderInput(f, i === 0))}</div>
      </Paper>
      <Paper component="section" withBorder p="md" aria-label={lineEntity.plural}>
        <Title order={2} size="h5" mb="xs">
          {lineEntity.plural}
        </Title>
        <LinesEditor
          document={entity}
          id={id}
          lineEntity={lineEntity}
          currency={String(values.currency ?? "")}
          editor={editor}
        />
        <Totals document={entity} item={editor.documentPreview} />
        <LineAlerts editor={editor} />
        <Group gap="sm" mt="sm">
          <Button onClick={save} loading={saving}>
            {i18n.t("Save")}
          </Button>
          <Button
            variant="default"
            disabled={saving}
            onClick={() => {
              draft.drop();
              linesDraft.drop();
              setErrors({});
            }}
          >
            {i18n.t("Discard")}
          </Button>
          {!(draft.persisted && linesDraft.persisted) && (
            <Text size="sm">{i18n.t("This draft is too large to keep in the browser. Save it before you leave.")}</Text>
          )}
        </Group>
      </Paper>
      <Paper component="section" withBorder p="md" aria-label={i18n.t("Addresses")}>
        <div className={css.form}>{addressFields.map((f) => renderInput(f))}</div>
      </Paper>
    </Stack>
  );
}

const noItems: Item[] = [];
