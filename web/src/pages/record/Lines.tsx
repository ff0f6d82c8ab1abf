import { i18n } from "@lingui/core";
import {
  Alert,
  Button,
  Group,
  Kbd,
  Paper,
  ScrollArea,
  Skeleton,
  Table,
  Text,
  Title,
  VisuallyHidden,
} from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { type KeyboardEvent, useState } from "react";
import { flushSync } from "react-dom";
import { page } from "../../api/client";
import { queries } from "../../api/hooks";
import { mutate } from "../../api/records";
import type { Entity, Field, Item, Money } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { shifted } from "../../ui/shifted";
import { Value } from "../../ui/Value";
import css from "./lines.module.css";
import { addLine, columnsOf, focusOn, headOf, Sheet } from "./Sheet";
import { Steps } from "./Steps";
import { Objections, Totals } from "./Totals";
import { type Typing, useLines } from "./useLines";

// Lines are those of a document that is there, to be read or typed.
export function Lines({ document, item, line }: { document: Entity; item: Item; line: Entity }) {
  const list = useQuery({
    queryKey: ["list", line.name, "of", document.name, item.id],
    queryFn: ({ signal }) =>
      page(line.name, { filter: `${document.name} == "${item.id}"`, limit: 1000, expand: "product" }, signal),
  });
  if (list.error && !list.data) return <Alert color="red">{list.error.message}</Alert>;
  if (!list.data) return <Skeleton height={160} aria-label={i18n.t("Loading")} />;
  const items = [...list.data.items].sort((a, b) => Number(a.line_number ?? 1e9) - Number(b.line_number ?? 1e9));
  return <Loaded document={document} item={item} line={line} items={items} />;
}

const money = (value: unknown) => (value as Money | undefined)?.currency;

function Loaded({ document, item, line, items }: { document: Entity; item: Item; line: Entity; items: Item[] }) {
  const draft = useDraft(`${document.name}/${item.id}/lines`);
  const begun = Object.keys(draft.typed).length > 0;
  const [open, setOpen] = useState(begun);
  const [saving, setSaving] = useState(false);
  const currency =
    String(item.currency ?? "") || items.map((i) => money(i.unit_price)).find(Boolean) || money(item.total) || "";
  const status = String(item.status ?? "");
  const typing = useLines({ document, id: item.id, line, currency, status, items, draft });

  const begin = () => {
    flushSync(() => setOpen(true));
    const [first] = typing.sheet.rows;
    if (first) focusOn(first.key, "product");
    else addLine(typing.sheet, line);
  };
  const close = () => {
    draft.drop();
    setOpen(false);
  };
  const save = async () => {
    if (saving || !typing.check()) return;
    setSaving(true);
    try {
      if (typing.ops.length > 0) await mutate(`${document.name}.lines`, typing.ops);
      await Promise.all([
        queries.invalidateQueries({ queryKey: ["list", line.name] }),
        queries.invalidateQueries({ queryKey: ["item", document.name, item.id] }),
      ]);
      close();
    } catch (error) {
      typing.place(error);
    } finally {
      setSaving(false);
    }
  };
  const onKeyDown = (event: KeyboardEvent) => {
    event.stopPropagation();
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) save();
  };

  return (
    <Paper component="section" withBorder p="md" aria-label={line.plural} onKeyDown={onKeyDown}>
      <Steps document={document} item={item} lines={items} busy={open} />
      <Group justify="space-between" mb="xs">
        <Title order={2} size="h5">
          {line.plural}
        </Title>
        {!open && (
          <Button size="compact-sm" variant="light" onClick={begin}>
            {i18n.t("Edit lines")}
          </Button>
        )}
      </Group>
      {open ? (
        <LinesTyped document={document} id={item.id} line={line} currency={currency} typing={typing} />
      ) : (
        <Read line={line} items={items} />
      )}
      <Totals document={document} item={(open && typing.after) || item} />
      <Objections typing={typing} />
      {open && (
        <Group gap="sm" mt="sm">
          <Button onClick={save} loading={saving}>
            {i18n.t("Save lines")}
          </Button>
          <Button variant="default" onClick={close} disabled={saving}>
            {i18n.t("Discard")}
          </Button>
          {!draft.kept && (
            <Text size="sm">{i18n.t("This is too long for the browser to keep: save it before you leave.")}</Text>
          )}
        </Group>
      )}
    </Paper>
  );
}

function Head({ fields, open }: { fields: Field[]; open?: boolean }) {
  return (
    <Table.Thead>
      <Table.Tr>
        <Table.Th>{i18n.t("Product")}</Table.Th>
        {fields.map((f) => (
          <Table.Th key={f.name} ta="end">
            {headOf(f)}
          </Table.Th>
        ))}
        <Table.Th ta="end">{i18n.t("Amount")}</Table.Th>
        {open && (
          <Table.Th>
            <VisuallyHidden>{i18n.t("Move or remove")}</VisuallyHidden>
          </Table.Th>
        )}
      </Table.Tr>
    </Table.Thead>
  );
}

interface TypedProps {
  document: Entity;
  id: string;
  line: Entity;
  currency: string;
  typing: Typing;
}

// LinesTyped is the table into which lines are typed, with the keys that help.
export function LinesTyped({ document, id, line, currency, typing }: TypedProps) {
  return (
    <>
      <ScrollArea type="auto" offsetScrollbars viewportProps={{ tabIndex: 0 }}>
        <Table fz="sm" horizontalSpacing={4} verticalSpacing={2} className={css.table}>
          <Head fields={columnsOf(line)} open />
          <Sheet
            line={line}
            document={document.name}
            id={id}
            currency={currency}
            before={typing.before}
            sheet={typing.sheet}
            trial={typing.trial}
            faults={typing.faults}
          />
        </Table>
      </ScrollArea>
      <Group gap="md" mt="xs">
        <Button size="compact-sm" variant="light" onClick={() => addLine(typing.sheet, line)}>
          {i18n.t("Add a line")}
        </Button>
        <Text size="xs" c="dimmed" visibleFrom="sm">
          <Kbd size="xs">Enter</Kbd> {i18n.t("next line")} · <Kbd size="xs">Alt ↑↓</Kbd> {i18n.t("move")} ·{" "}
          <Kbd size="xs">Ctrl Del</Kbd> {i18n.t("remove")} · {i18n.t("Rows of a spreadsheet can be pasted.")}
        </Text>
      </Group>
    </>
  );
}

function Read({ line, items }: { line: Entity; items: Item[] }) {
  const fields = columnsOf(line).filter(
    (f) => f.name === "quantity" || items.some((i) => Number(i[f.name] ?? 1) !== 0),
  );
  const amount = line.fields.find((f) => f.name === "amount");
  if (items.length === 0) return <Text size="sm">{i18n.t("There are no lines yet.")}</Text>;
  return (
    <ScrollArea type="auto" viewportProps={{ tabIndex: 0 }}>
      <Table fz="sm" horizontalSpacing="xs" verticalSpacing={4} className={css.table}>
        <Head fields={fields} />
        <Table.Tbody>
          {items.map((item) => {
            const product = item.product as { id: string; title?: string } | undefined;
            return (
              <Table.Tr key={item.id}>
                <Table.Td className={css.what}>{String(item.description ?? product?.title ?? "–")}</Table.Td>
                {fields.map((f) => (
                  <Table.Td key={f.name} data-label={headOf(f)} className={css.amount}>
                    <Value
                      field={f}
                      value={f.name === "discount" && item.discount ? shifted(String(item.discount), 2) : item[f.name]}
                    />
                  </Table.Td>
                ))}
                <Table.Td data-label={i18n.t("Amount")} className={css.amount}>
                  {amount && <Value field={amount} value={item.amount} />}
                </Table.Td>
              </Table.Tr>
            );
          })}
        </Table.Tbody>
      </Table>
    </ScrollArea>
  );
}
