import { i18n } from "@lingui/core";
import { Skeleton, Table, UnstyledButton } from "@mantine/core";
import { useReport } from "../../api/lists";
import type { Entity, Field } from "../../api/types";
import { textOf } from "../../ui/Value";
import { amountField } from "./board";
import { isNumericField } from "./columns";
import { ListError } from "./EmptyList";
import { type GroupTotals, groupsOf, measureOf } from "./groups";
import classes from "./list.module.css";

interface Props {
  entity: Entity;
  groupField: Field;
  fields: Field[]; // visible columns; the numeric ones and the entity's first money field are summed
  filter: string;
  onOpen: (condition: string) => void; // shows the records of one group
}

// TotalsView shows the record count and totals for each value of a field.
export function TotalsView({ entity, groupField, fields, filter, onOpen }: Props) {
  const moneyField = amountField(entity);
  const numericColumns = fields.filter(isNumericField);
  const summedFields =
    moneyField && !numericColumns.some((f) => f.name === moneyField.name)
      ? [moneyField, ...numericColumns]
      : numericColumns;
  const report = useReport({ entity: entity.name, filter, group: groupField.name, measure: measureOf(summedFields) });
  if (report.error) return <ListError error={report.error} onRetry={() => report.refetch()} />;
  if (!report.data) return <Skeleton className={classes.scroll} />;
  const { groups, grandTotal } = groupsOf(report.data, summedFields);
  const sumCells = (sums: unknown[][]) =>
    summedFields.map((f, i) => (
      <Table.Td key={f.name} className={classes.number}>
        {sums[i]?.map((sum) => textOf(f, sum)).join(" · ")}
      </Table.Td>
    ));
  return (
    <div className={classes.scroll}>
      <Table stickyHeader highlightOnHover aria-label={i18n.t("Totals by {field}", { field: groupField.label })}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{groupField.label}</Table.Th>
            <Table.Th className={classes.number}>{i18n.t("Records")}</Table.Th>
            {summedFields.map((f) => (
              <Table.Th key={f.name} className={classes.number}>
                {f.label}
              </Table.Th>
            ))}
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {sortGroups(groupField, groups).map((g) => (
            <Table.Tr key={g.condition}>
              <Table.Td>
                <UnstyledButton
                  fz="sm"
                  className={classes.title}
                  onClick={() => onOpen(`${groupField.name} ${g.condition}`)}
                >
                  {textOf(groupField, g.value) || i18n.t("(empty)")}
                </UnstyledButton>
              </Table.Td>
              <Table.Td className={classes.number}>{g.count.toLocaleString(i18n.locale)}</Table.Td>
              {sumCells(g.sums)}
            </Table.Tr>
          ))}
        </Table.Tbody>
        <Table.Tfoot>
          <Table.Tr>
            <Table.Th>{i18n.t("Total")}</Table.Th>
            <Table.Td className={classes.number}>{grandTotal.count.toLocaleString(i18n.locale)}</Table.Td>
            {sumCells(grandTotal.sums)}
          </Table.Tr>
        </Table.Tfoot>
      </Table>
    </div>
  );
}

// sortGroups orders the groups like the field's options.
function sortGroups(groupField: Field, groups: GroupTotals[]): GroupTotals[] {
  const options = groupField.options?.map((o) => o.value) ?? [];
  const rank = (g: GroupTotals) => (options.indexOf(String(g.value)) + options.length + 1) % (options.length + 1); // unknown values last
  return groups.toSorted((a, b) => rank(a) - rank(b));
}
