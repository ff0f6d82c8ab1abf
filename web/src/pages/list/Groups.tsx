import { i18n } from "@lingui/core";
import { Skeleton, Table, UnstyledButton } from "@mantine/core";
import { useReport } from "../../api/lists";
import type { Entity, Field } from "../../api/types";
import { textOf } from "../../ui/Value";
import { summed } from "./board";
import { isNumber } from "./columns";
import { type Grouped, groupsOf, measureOf } from "./groups";
import classes from "./list.module.css";
import { Trouble } from "./Nothing";

interface Props {
  entity: Entity;
  by: Field;
  fields: Field[]; // of which the numbers are added up, as the first amount of money is
  filter: string;
  onOpen: (condition: string) => void; // shows the records of one group
}

// Groups shows how many records have each value of a field, and what their numbers come to.
export function Groups({ entity, by, fields, filter, onOpen }: Props) {
  const money = summed(entity);
  const shown = fields.filter(isNumber);
  const numbers = money && !shown.some((f) => f.name === money.name) ? [money, ...shown] : shown;
  const report = useReport({ entity: entity.name, filter, group: by.name, measure: measureOf(numbers) });
  if (report.error) return <Trouble error={report.error} onRetry={() => report.refetch()} />;
  if (!report.data) return <Skeleton className={classes.scroll} />;
  const { groups, all } = groupsOf(report.data, numbers);
  const cells = (sums: unknown[][]) =>
    numbers.map((f, i) => (
      <Table.Td key={f.name} className={classes.number}>
        {sums[i]?.map((sum) => textOf(f, sum)).join(" · ")}
      </Table.Td>
    ));
  return (
    <div className={classes.scroll}>
      <Table stickyHeader highlightOnHover aria-label={i18n.t("Sums by {field}", { field: by.label })}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{by.label}</Table.Th>
            <Table.Th className={classes.number}>{i18n.t("Records")}</Table.Th>
            {numbers.map((f) => (
              <Table.Th key={f.name} className={classes.number}>
                {f.label}
              </Table.Th>
            ))}
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {sorted(by, groups).map((g) => (
            <Table.Tr key={g.condition}>
              <Table.Td>
                <UnstyledButton fz="sm" className={classes.title} onClick={() => onOpen(`${by.name} ${g.condition}`)}>
                  {textOf(by, g.value) || i18n.t("none")}
                </UnstyledButton>
              </Table.Td>
              <Table.Td className={classes.number}>{g.count.toLocaleString(i18n.locale)}</Table.Td>
              {cells(g.sums)}
            </Table.Tr>
          ))}
        </Table.Tbody>
        <Table.Tfoot>
          <Table.Tr>
            <Table.Th>{i18n.t("Together")}</Table.Th>
            <Table.Td className={classes.number}>{all.count.toLocaleString(i18n.locale)}</Table.Td>
            {cells(all.sums)}
          </Table.Tr>
        </Table.Tfoot>
      </Table>
    </div>
  );
}

// sorted puts the groups in the order of the field's options.
function sorted(by: Field, groups: Grouped[]): Grouped[] {
  const options = by.options?.map((o) => o.value) ?? [];
  const at = (g: Grouped) => (options.indexOf(String(g.value)) + options.length + 1) % (options.length + 1); // others last
  return groups.toSorted((a, b) => at(a) - at(b));
}
