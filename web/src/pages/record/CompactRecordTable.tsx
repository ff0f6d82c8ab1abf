import { Anchor, ScrollArea, Table } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { useEntity } from "../../api/hooks";
import type { Item } from "../../api/types";
import { titleOf } from "../../ui/title";
import { Value } from "../../ui/Value";
import { fieldsOf } from "./Fields";
import css from "./record.module.css";

// CompactRecordTable is a small table of related records. The title fields share one column.
export function CompactRecordTable({
  entity: name,
  items,
  fields,
}: {
  entity: string;
  items: Item[];
  fields: string[];
}) {
  const entity = useEntity(name);
  if (!entity || items.length === 0) return null;
  const valueFields = fieldsOf(entity, fields).filter((f) => !entity.title.includes(f.name));
  return (
    <ScrollArea type="auto">
      <Table verticalSpacing={4} horizontalSpacing="xs" fz="sm" className={css.cards}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{entity.label}</Table.Th>
            {valueFields.map((f) => (
              <Table.Th key={f.name}>{f.label}</Table.Th>
            ))}
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {items.map((item) => (
            <Table.Tr key={item.id}>
              <Table.Td>
                <Anchor component={Link} to="/$entity/$id" params={{ entity: name, id: item.id } as never} size="sm">
                  {titleOf(entity, item) || entity.label}
                </Anchor>
              </Table.Td>
              {valueFields.map((f) => (
                <Table.Td key={f.name} data-label={f.label}>
                  {item[f.name] !== undefined && <Value field={f} value={item[f.name]} links={f.kind !== "link"} />}
                </Table.Td>
              ))}
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </ScrollArea>
  );
}
