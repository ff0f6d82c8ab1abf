import { i18n } from "@lingui/core";
import { Button, Group, Paper, Skeleton, Stack, Text, Title } from "@mantine/core";
import { useNavigate, useRouterState, useSearch } from "@tanstack/react-router";
import { type KeyboardEvent, useEffect, useRef, useState } from "react";
import { get } from "../../api/client";
import { queries, useEntity, useSchema } from "../../api/hooks";
import { mutate, newID, type Op } from "../../api/records";
import type { Entity, Field, Item } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { isEmpty, localMinute, sent, type Typed, typedOf } from "../../ui/entry";
import { Input } from "../../ui/Input";
import { lineOf } from "./document";
import { madeHere } from "./editing";
import { fieldsOf } from "./Fields";
import { type Faults, faultsOf } from "./faults";
import { LinesTyped } from "./Lines";
import css from "./record.module.css";
import { Objections, Totals } from "./Totals";
import { useLines } from "./useLines";

const asked = [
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
const addresses = ["billing_address", "shipping_address"];
const taken = ["billing_address", "shipping_address", "payment_terms", "currency", "price_book"]; // over from the customer

// NewDocument is a quote or an order with its lines, typed and saved at once.
export function NewDocument() {
  const name = useRouterState({ select: (s) => s.location.pathname.split("/").at(-2) ?? "" });
  const entity = useEntity(name);
  const line = lineOf(useSchema().data?.entities ?? [], name);
  if (!entity || !line) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  return <Document key={name} entity={entity} line={line} />;
}

function Document({ entity, line }: { entity: Entity; line: Entity }) {
  const given = useSearch({ strict: false }) as Record<string, unknown>;
  const navigate = useNavigate();
  const draft = useDraft(`${entity.name}/new`);
  const lines = useDraft(`${entity.name}/new/lines`);
  const [untouched] = useState(newID);
  const id = draft.seen || untouched; // it ends with the draft: the next one is another document, in every tab
  const [faults, setFaults] = useState<Faults>({});
  const [saving, setSaving] = useState(false);
  useEffect(() => {
    document.title = `${i18n.t("New: {what}", { what: entity.label })} · Tradepost`;
  }, [entity]);

  const own = entity.fields.filter((f) => f.required && f.id > 1000 && !f.read_only && !f.retired).map((f) => f.name);
  const fields = fieldsOf(entity, [...asked, ...own]);
  const places = fieldsOf(entity, addresses);
  const quiet = fieldsOf(entity, ["price_book", "opportunity"]);
  const all = [...fields, ...places, ...quiet];
  const today = localMinute(new Date()).slice(0, 10);
  const first = (f: Field) => given[f.name] ?? (f.required && f.kind === "date" ? today : undefined);
  const typed = { ...Object.fromEntries(all.map((f) => [f.name, typedOf(f, first(f))])), ...draft.typed };
  const values = Object.fromEntries(
    all.filter((f) => !isEmpty(typed[f.name] ?? null)).map((f) => [f.name, sent(f, typed[f.name] ?? null)]),
  );
  const sound = Object.keys(faultsOf(all, typed)).length === 0;
  const create: Op = { op: "create", entity: entity.name, record: id, fields: values };
  const typing = useLines({
    document: entity,
    id,
    line,
    currency: String(values.currency ?? ""),
    status: "draft",
    items: none,
    draft: lines,
    before: sound && !saving ? [create] : undefined,
  });

  // takeOver writes into the document what the customer's record says.
  const takeOver = async (customer: string) => {
    const account = await get(`account/${customer}`).catch(() => undefined);
    for (const f of all.filter((f) => account && taken.includes(f.name)))
      draft.type(f, typedOf(f, account?.[f.name]), newID());
  };
  const type = (field: Field, value: Typed) => {
    draft.type(field, value, newID());
    const customer = field.name === "account" && (value as { id: string } | null)?.id;
    if (customer) takeOver(customer);
  };
  const latest = useRef(takeOver);
  latest.current = takeOver;
  const [come] = useState(() => (draft.seen ? undefined : (given.account as { id: string } | undefined)?.id));
  useEffect(() => {
    if (come) latest.current(come); // from the page of the customer
  }, [come]);

  const save = async () => {
    const wrong = faultsOf(all, typed);
    setFaults(wrong);
    const at = fields.find((f) => wrong[f.name]);
    if (at) document.getElementsByName(at.name)[0]?.focus();
    if (at || saving || !typing.check()) return;
    setSaving(true);
    try {
      const written = await mutate(`${entity.name}.create`, [create, ...typing.ops]);
      draft.drop();
      lines.drop();
      queries.setQueryData(madeHere(id), written);
      navigate({ to: "/$entity/$id", params: { entity: entity.name, id } as never, replace: true });
    } catch (error) {
      typing.place(error);
      setSaving(false);
    }
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    save();
  };
  const input = (f: Field, focus = false) => (
    <Input
      key={f.name}
      field={f}
      typed={typed[f.name] ?? null}
      onType={(value) => type(f, value)}
      error={faults[f.name]}
      focus={focus}
    />
  );

  return (
    <Stack gap="md" onKeyDown={onKeyDown}>
      <Title order={1}>{i18n.t("New: {what}", { what: entity.label })}</Title>
      <Paper component="section" withBorder p="md" aria-label={entity.label}>
        <div className={css.form}>{fields.map((f, i) => input(f, i === 0))}</div>
      </Paper>
      <Paper component="section" withBorder p="md" aria-label={line.plural}>
        <Title order={2} size="h5" mb="xs">
          {line.plural}
        </Title>
        <LinesTyped document={entity} id={id} line={line} currency={String(values.currency ?? "")} typing={typing} />
        <Totals document={entity} item={typing.after} />
        <Objections typing={typing} />
        <Group gap="sm" mt="sm">
          <Button onClick={save} loading={saving}>
            {i18n.t("Save")}
          </Button>
          <Button
            variant="default"
            disabled={saving}
            onClick={() => {
              draft.drop();
              lines.drop();
              setFaults({});
            }}
          >
            {i18n.t("Discard")}
          </Button>
          {!(draft.kept && lines.kept) && (
            <Text size="sm">{i18n.t("This is too long for the browser to keep: save it before you leave.")}</Text>
          )}
        </Group>
      </Paper>
      <Paper component="section" withBorder p="md" aria-label={i18n.t("Addresses")}>
        <div className={css.form}>{places.map((f) => input(f))}</div>
      </Paper>
    </Stack>
  );
}

const none: Item[] = [];
