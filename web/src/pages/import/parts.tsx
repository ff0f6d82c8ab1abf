import { i18n } from "@lingui/core";
import { Button, Table, Text } from "@mantine/core";
import { Children, type ReactNode, useState } from "react";
import { useSchema } from "../../api/hooks";
import { fieldsOf } from "../../ui/filter/paths";
import { numberFormat } from "../../ui/format";
import classes from "./import.module.css";

export const formatCount = (n: number) => numberFormat().format(n);

// groupBy returns the items by key, in the order in which the keys first occur.
export function groupBy<T, Key>(items: T[], keyOf: (item: T) => Key): [Key, T[]][] {
  const groups = new Map<Key, T[]>();
  for (const item of items) {
    const group = groups.get(keyOf(item)) ?? [];
    group.push(item);
    groups.set(keyOf(item), group);
  }
  return [...groups];
}

// useSchemaLabels returns functions that label an entity or a field. One that does not exist yet keeps its name.
export function useSchemaLabels() {
  const entities = useSchema().data?.entities;
  const find = (name?: string) => entities?.find((e) => e.name === name);
  return {
    entityLabel: (name = "") => find(name)?.plural ?? name,
    fieldLabel: (entityName = "", name = "") => {
      const entity = find(entityName);
      return (entity && fieldsOf(entity).find((f) => f.name === name)?.label) ?? name;
    },
  };
}

// Disclosure renders its content only while it is open, because an archive can have 100,000 columns in all.
export function Disclosure(props: { title: string; count?: number; defaultOpen?: boolean; children: ReactNode }) {
  const [open, setOpen] = useState(props.defaultOpen);
  return (
    <details className={classes.disclosure} open={open} onToggle={(e) => setOpen(e.currentTarget.open)}>
      <summary>
        {props.title}{" "}
        <Text span inherit c="dimmed">
          {props.count !== undefined && `(${formatCount(props.count)})`}
        </Text>
      </summary>
      {open && props.children}
    </details>
  );
}

// NameList lists short names in columns, each with an optional note.
export const NameList = ({ items }: { items: { name: string; note?: string }[] }) => (
  <ul className={classes.names}>
    {items.map(({ name, note }, i) => (
      // biome-ignore lint/suspicious/noArrayIndexKey: names can repeat
      <li key={i}>
        {name}{" "}
        <Text span inherit c="dimmed">
          {note && `(${note})`}
        </Text>
      </li>
    ))}
  </ul>
);

const shortTableRows = 20;

interface ShortTableProps {
  label: string;
  headings: string[];
  numberHeadings?: string[]; // of the last columns, which are aligned at the end
  children: ReactNode; // the rows
}

// ShortTable shows the first rows of a table, and the others on request.
export function ShortTable({ label, headings, numberHeadings = [], children }: ShortTableProps) {
  const [showAll, setShowAll] = useState(false);
  const rows = Children.toArray(children);
  return (
    <>
      <Table.ScrollContainer minWidth={300} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
        <Table aria-label={label} className={classes.table} tabularNums>
          <Table.Thead>
            <Table.Tr>
              {[...headings, ...numberHeadings].map((heading, i) => (
                <Table.Th key={heading} ta={i < headings.length ? "start" : "end"}>
                  {heading}
                </Table.Th>
              ))}
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>{showAll ? rows : rows.slice(0, shortTableRows)}</Table.Tbody>
        </Table>
      </Table.ScrollContainer>
      {!showAll && rows.length > shortTableRows && (
        <Button variant="default" size="xs" onClick={() => setShowAll(true)}>
          {i18n.t("Show all")} ({formatCount(rows.length)})
        </Button>
      )}
    </>
  );
}
