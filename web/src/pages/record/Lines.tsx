import { i18n } from "@lingui/core";
import { Button, Group, Kbd, Paper, ScrollArea, Skeleton, Table, Text, Title, VisuallyHidden } from "@mantine/core";
import { type KeyboardEvent, useEffect, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { queryClient, useCompanyCurrency, useItem } from "../../api/hooks";
import { mutate } from "../../api/records";
import type { Entity, Field, Item, Money } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { isLocked } from "../../ui/issued";
import { fieldsNamed } from "../../ui/labels";
import { Value } from "../../ui/Value";
import { useChildren } from "./document";
import css from "./lines.module.css";
import { addLine, columnsOf, focusCell, Sheet, type SheetHandle } from "./Sheet";
import { LineSuggestions } from "./Suggestions";
import { LineAlerts, Totals } from "./Totals";
import { type LinesState, useLines } from "./useLines";
import { type RunLookup, useLookups } from "./useLookups";

interface Props {
  document: Entity;
  item: Item;
  lineEntity: Entity;
  canEdit: boolean;
  onEditing: (editing: boolean) => void;
}

// Lines shows and edits the lines of a saved document.
export function Lines(props: Props) {
  const { data, error } = useChildren(props.lineEntity.name, props.document.name, props.item.id);
  if (error && !data) return <ErrorAlert error={error} />;
  if (!data) return <Skeleton height={160} aria-label={i18n.t("Loading")} />;
  return <LoadedLines {...props} items={data} />;
}

const linkID = (link: unknown) => (typeof link === "string" ? link : (link as { id: string } | null)?.id);
const currencyOf = (value: unknown) => (value as Money | undefined)?.currency;

function LoadedLines({ document, item, lineEntity, canEdit, onEditing, items }: Props & { items: Item[] }) {
  const draft = useDraft(`${document.name}/${item.id}/lines`);
  const hasDraft = Object.keys(draft.typed).length > 0;
  const [open, setOpen] = useState(hasDraft);
  useEffect(() => onEditing(open), [open, onEditing]);
  const [saving, setSaving] = useState(false);
  const account = useItem("account", item.currency ? "" : (linkID(item.account) ?? ""));
  const companyCurrency = useCompanyCurrency();
  const currency =
    String(item.currency ?? "") ||
    items.map((i) => currencyOf(i.unit_price)).find(Boolean) ||
    currencyOf(item.total ?? item.amount) ||
    String(account.data?.currency ?? (account.isLoading ? "" : companyCurrency));
  const status = String(item.status ?? "");
  const editor = useLines({ document, id: item.id, line: lineEntity, currency, status, items, draft });

  const startEditing = () => {
    flushSync(() => setOpen(true));
    const [first] = editor.sheet.rows;
    if (first) focusCell(first.key, "product");
    else addLine(editor.sheet, lineEntity);
  };
  const close = () => {
    draft.drop();
    setOpen(false);
  };
  const save = async () => {
    if (saving || !editor.validate()) return;
    setSaving(true);
    try {
      if (editor.ops.length > 0) await mutate(`${document.name}.lines`, editor.ops);
      await Promise.all([
        queryClient.invalidateQueries({ queryKey: ["list", lineEntity.name] }),
        queryClient.invalidateQueries({ queryKey: ["item", document.name, item.id] }),
      ]);
      close();
    } catch (error) {
      editor.showError(error);
    } finally {
      setSaving(false);
    }
  };
  const lookups = useLookups(save);
  const busy = saving || lookups.waiting;
  const onKeyDown = (event: KeyboardEvent) => {
    event.stopPropagation();
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) lookups.requestSave();
  };

  return (
    <Paper
      component="section"
      withBorder
      radius="lg"
      px="md"
      py="sm"
      fz="sm"
      aria-label={lineEntity.plural}
      onKeyDown={onKeyDown}
    >
      <Group justify="space-between" mb="xs">
        <Title order={2} size="h5">
          {lineEntity.plural}
        </Title>
        {!open && canEdit && !isLocked(document.name, item) && (
          <Button size="compact-sm" variant="subtle" onClick={startEditing}>
            {i18n.t("Edit lines")}
          </Button>
        )}
      </Group>
      {open ? (
        <LinesEditor
          document={document}
          account={item.account}
          lineEntity={lineEntity}
          currency={currency}
          editor={editor}
          runLookup={lookups.run}
        />
      ) : (
        <LinesTable lineEntity={lineEntity} items={items} />
      )}
      <Totals document={document} item={(open && editor.documentPreview) || item} />
      <LineAlerts editor={editor} />
      {open && (
        <Group gap="sm" mt="sm">
          <Button onClick={lookups.requestSave} loading={busy}>
            {i18n.t("Save lines")}
          </Button>
          <Button variant="default" onClick={close} disabled={busy}>
            {i18n.t("Discard")}
          </Button>
          {!draft.persisted && (
            <Text size="sm">{i18n.t("This draft is too large to keep in the browser. Save it before you leave.")}</Text>
          )}
        </Group>
      )}
    </Paper>
  );
}

function TableHeader({ fields, open }: { fields: Field[]; open?: boolean }) {
  return (
    <Table.Thead>
      <Table.Tr>
        <Table.Th>{i18n.t("Product")}</Table.Th>
        {fields.map((f) => (
          <Table.Th key={f.name} ta="end">
            {f.label}
          </Table.Th>
        ))}
        {open && (
          <Table.Th>
            <VisuallyHidden>{i18n.t("Move or remove")}</VisuallyHidden>
          </Table.Th>
        )}
      </Table.Tr>
    </Table.Thead>
  );
}

interface LinesEditorProps {
  document: Entity;
  account: unknown; // the document's link
  lineEntity: Entity;
  currency: string;
  editor: LinesState;
  runLookup: RunLookup;
}

// LinesEditor is the editable table of lines, with hints for its keyboard shortcuts.
export function LinesEditor({ document, account, lineEntity, currency, editor, runLookup }: LinesEditorProps) {
  const sheet = useRef<SheetHandle>(null);
  const products = editor.sheet.rows.flatMap((row) => linkID({ ...row.item, ...row.typed }.product) ?? []);
  return (
    <>
      <ScrollArea type="auto" offsetScrollbars viewportProps={{ tabIndex: 0 }}>
        <Table fz="sm" horizontalSpacing={4} verticalSpacing={2} className={css.table}>
          <TableHeader fields={[...columnsOf(lineEntity), ...fieldsNamed(lineEntity, ["amount"])]} open />
          <Sheet
            ref={sheet}
            lineEntity={lineEntity}
            currency={currency}
            sheet={editor.sheet}
            preview={editor.preview}
            errors={editor.errors}
            runLookup={runLookup}
          />
        </Table>
      </ScrollArea>
      <Group gap="md" mt="xs">
        <Button size="compact-sm" variant="light" onClick={() => addLine(editor.sheet, lineEntity)}>
          {i18n.t("Add line")}
        </Button>
        <Text size="xs" c="dimmed" visibleFrom="sm">
          <Kbd size="xs">{i18n.t("Enter")}</Kbd> {i18n.t("next line")} · <Kbd size="xs">Alt ↑↓</Kbd> {i18n.t("move")} ·{" "}
          <Kbd size="xs">Ctrl {i18n.t("Del")}</Kbd> {i18n.t("remove")} ·{" "}
          {i18n.t("You can paste rows from a spreadsheet.")}
        </Text>
      </Group>
      {["order", "quote", "opportunity"].includes(document.name) && (
        <LineSuggestions account={linkID(account)} products={products} onAdd={(p) => sheet.current?.addProduct(p)} />
      )}
    </>
  );
}

function LinesTable({ lineEntity, items }: { lineEntity: Entity; items: Item[] }) {
  const isUsed = (f: Field) => f.name === "quantity" || items.some((i) => Number(i[f.name] ?? 0) !== 0);
  const fields = [...columnsOf(lineEntity).filter(isUsed), ...fieldsNamed(lineEntity, ["amount"])];
  if (items.length === 0) return <Text size="sm">{i18n.t("No lines yet.")}</Text>;
  return (
    <ScrollArea type="auto" viewportProps={{ tabIndex: 0 }}>
      <Table fz="sm" horizontalSpacing="xs" verticalSpacing={4} className={css.table}>
        <TableHeader fields={fields} />
        <Table.Tbody>
          {items.map((item) => {
            const product = item.product as { id: string; title?: string } | undefined;
            return (
              <Table.Tr key={item.id}>
                <Table.Td className={css.name}>{String(item.description ?? product?.title ?? "–")}</Table.Td>
                {fields.map((f) => (
                  <Table.Td key={f.name} data-label={f.label} className={css.amount}>
                    <Value field={f} value={item[f.name]} />
                  </Table.Td>
                ))}
              </Table.Tr>
            );
          })}
        </Table.Tbody>
      </Table>
    </ScrollArea>
  );
}
