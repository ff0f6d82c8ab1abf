import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, Group, Modal, Stack, Table, TextInput } from "@mantine/core";
import { useNavigate } from "@tanstack/react-router";
import { type FormEvent, useState } from "react";
import { ask } from "../../api/client";
import { queries, useEntity } from "../../api/hooks";
import { mutate, newID, type Op } from "../../api/records";
import type { Item } from "../../api/types";
import { isEmpty, numberOf, sent, type Typed, typedOf } from "../../ui/entry";
import { Input } from "../../ui/Input";
import { madeHere } from "./editing";
import { fieldsOf } from "./Fields";
import type { Action } from "./steps";

// Portioned are the actions that take a part of each line.
type Portioned = Extract<Action, "ship" | "invoice" | "credit" | "return">;

interface Way {
  makes: string;
  title: () => string;
  asks: string[]; // fields of what is made
  left: (line: Item) => number | undefined; // undefined: the node knows
}

const number = (value: unknown) => Number(value ?? 0);
const rest = (a: unknown, b: unknown) => Math.max(0, Number((number(a) - number(b)).toFixed(9)));

const ways: Record<Portioned, Way> = {
  ship: {
    makes: "shipment",
    title: () => i18n.t("What goes out?"),
    asks: ["carrier", "tracking_number", "packages"],
    left: (line) => rest(line.quantity, line.shipped),
  },
  invoice: {
    makes: "invoice",
    title: () => i18n.t("What is invoiced?"),
    asks: ["due_date"],
    left: (line) => rest(line.quantity, line.invoiced),
  },
  credit: {
    makes: "credit_note",
    title: () => i18n.t("What is credited?"),
    asks: ["reason", "description"],
    left: () => undefined,
  },
  return: {
    makes: "return_order",
    title: () => i18n.t("What comes back?"),
    asks: ["reason", "tracking_number"],
    left: () => 0,
  },
};

interface Props {
  document: string;
  item: Item;
  lines: Item[];
  action: Portioned;
  onClose: () => void;
}

const titleOfLine = (line: Item) =>
  String(line.description ?? (line.product as { title?: string } | undefined)?.title ?? line.line_number);

// Portions asks how much of each line goes into the next document. An empty cell is all that is left.
export function Portions({ document, item, lines, action, onClose }: Props) {
  const way = ways[action];
  const made = useEntity(way.makes);
  const navigate = useNavigate();
  const here = lines.filter((line) => action !== "return" || line.product);
  const [counts, setCounts] = useState<Record<string, string>>({}); // only those that were typed
  const countOf = (line: Item) => counts[line.id] ?? String(way.left(line) ?? "");
  const [typed, setTyped] = useState<Record<string, Typed>>({});
  const [shipped, setShipped] = useState(false);
  const [id] = useState(newID);
  const [saving, setSaving] = useState(false);
  const [wrong, setWrong] = useState("");
  if (!made) return null;
  const fields = fieldsOf(made, way.asks);

  const save = async (event: FormEvent) => {
    event.preventDefault();
    const bad = here.find((line) => countOf(line).trim() && numberOf(countOf(line)) === undefined);
    if (bad) return setWrong(i18n.t("{what}: write a number.", { what: titleOfLine(bad) }));
    const parts = here
      .map((line): [Item, string | null] => [line, numberOf(countOf(line)) ?? null])
      .filter(([, n]) => n === null || Number(n) > 0);
    if (parts.length === 0) return setWrong(i18n.t("Nothing is chosen: write how many."));
    const filled = fields.filter((f) => !isEmpty(typed[f.name] ?? null));
    const more = Object.fromEntries(filled.map((f) => [f.name, sent(f, typed[f.name] ?? null)]));
    setSaving(true);
    setWrong("");
    try {
      if (action === "return") {
        await mutate("return_order.create", comingBack(id, item, parts, more));
      } else {
        const part = shipped ? undefined : Object.fromEntries(parts.map(([line, n]) => [line.id, n]));
        const body = { lines: part, fields: more, ...(action === "invoice" && { shipped }) };
        const path =
          action === "credit" ? (`invoice/${item.id}/credit` as const) : (`order/${item.id}/${action}` as const);
        const written = await ask("POST", path, { body });
        const first = written.records?.[0]?.id;
        if (first && action !== "ship") {
          queries.setQueryData(madeHere(first), written);
          navigate({ to: "/$entity/$id", params: { entity: way.makes, id: first } as never });
        }
      }
      await Promise.all([
        queries.invalidateQueries({ queryKey: ["item", document, item.id] }),
        queries.invalidateQueries({ queryKey: ["list"] }),
      ]);
      onClose();
    } catch (error) {
      setWrong(String((error as Error).message));
      setSaving(false);
    }
  };

  return (
    <Modal opened onClose={onClose} title={way.title()} size="lg" closeButtonProps={{ "aria-label": i18n.t("Close") }}>
      <form onSubmit={save} noValidate>
        <Stack gap="md">
          {action === "invoice" && (
            <Checkbox
              label={i18n.t("Only what has gone out")}
              checked={shipped}
              onChange={(e) => setShipped(e.currentTarget.checked)}
            />
          )}
          {!shipped && (
            <Table verticalSpacing={4}>
              <Table.Tbody>
                {here.map((line, i) => (
                  <Table.Tr key={line.id}>
                    <Table.Td>{titleOfLine(line)}</Table.Td>
                    <Table.Td w={130}>
                      <TextInput
                        size="xs"
                        inputMode="decimal"
                        aria-label={i18n.t("How many: {what}", { what: titleOfLine(line) })}
                        placeholder={i18n.t("all")}
                        data-autofocus={i === 0 || undefined}
                        value={countOf(line)}
                        onChange={(e) => setCounts({ ...counts, [line.id]: e.currentTarget.value })}
                        onFocus={(e) => e.currentTarget.select()}
                      />
                    </Table.Td>
                    <Table.Td w={90}>{i18n.t("of {n}", { n: number(line.quantity) })}</Table.Td>
                  </Table.Tr>
                ))}
              </Table.Tbody>
            </Table>
          )}
          <Group grow align="start">
            {fields.map((f) => (
              <Input
                key={f.name}
                field={f}
                typed={typed[f.name] ?? typedOf(f, undefined)}
                onType={(value) => setTyped({ ...typed, [f.name]: value })}
              />
            ))}
          </Group>
          {wrong && (
            <Alert color="red" role="alert">
              {wrong}
            </Alert>
          )}
          <Group justify="end">
            <Button variant="default" onClick={onClose}>
              {i18n.t("Cancel")}
            </Button>
            <Button type="submit" loading={saving}>
              {i18n.t("Make it: {what}", { what: made.label })}
            </Button>
          </Group>
        </Stack>
      </form>
    </Modal>
  );
}

// comingBack is the edit that announces goods of an order.
function comingBack(id: string, order: Item, parts: [Item, string | null][], more: Record<string, unknown>): Op[] {
  const line = ([from, quantity]: [Item, string | null]): Op => ({
    op: "create",
    entity: "return_order_line",
    fields: {
      return_order: id,
      product: (from.product as { id: string }).id,
      quantity: quantity ?? from.quantity,
      description: titleOfLine(from),
    },
  });
  const today = new Date().toISOString().slice(0, 10);
  const fields = { order: order.id, status: "announced", return_date: today, ...more };
  return [{ op: "create", entity: "return_order", record: id, fields }, ...parts.map(line)];
}
