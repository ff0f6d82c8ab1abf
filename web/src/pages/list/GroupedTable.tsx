import { i18n } from "@lingui/core";
import { Button, Skeleton } from "@mantine/core";
import { useState } from "react";
import { type ListParams, useRecords } from "../../api/lists";
import { type GroupTotals, isAdditive, type Totals, useListTotals } from "../../api/totals";
import type { Entity, Field } from "../../api/types";
import { LeftOut, Sum } from "../../ui/FieldValue";
import { allOf } from "../../ui/filter/text";
import { numberLocale } from "../../ui/format";
import { Icon } from "../../ui/Icon";
import { exactCondition } from "../../ui/stages";
import { ChoiceTag } from "../../ui/Tag";
import { textOf } from "../../ui/Value";
import { TitleLink } from "./Cell";
import { columnLabel, defaultWidthOf, isNumericField, titleColumnFields } from "./columns";
import { ListError } from "./EmptyList";
import classes from "./list.module.css";
import { TotalsRow } from "./Row";
import { ValueCell } from "./ValueCell";

interface Props {
  entity: Entity;
  groupField: Field;
  fields: Field[]; // the columns
  query: ListParams;
}

const groupsPerPage = 50;
const rowsPerPage = 20;
const initiallyOpen = 10; // groups; each open group is one request

// GroupedTable shows records under a heading for each value of a field, with the count and totals of each group.
export function GroupedTable({ entity, groupField, fields: allFields, query }: Props) {
  const fields = allFields.filter((f, i) => i === 0 || f.name !== groupField.name);
  const summed = fields.filter(isAdditive);
  const { totals, error, refetch } = useListTotals({
    entity: entity.name,
    filter: query.filter,
    fields: summed,
    group: groupField.name,
  });
  const [limit, setLimit] = useState(groupsPerPage);
  if (error) return <ListError error={error} onRetry={() => refetch()} />;
  if (!totals) return <Skeleton className={classes.scroll} />;
  const widths = fields.map((f, i) => defaultWidthOf(f, i === 0));
  return (
    <div className={classes.scroll}>
      <table
        className={classes.table}
        style={{ width: widths.reduce((a, b) => a + b, 0) }}
        aria-label={i18n.t("Group by {field}", { field: groupField.label })}
      >
        <thead>
          <tr>
            {fields.map((f, i) => (
              <th
                key={f.name}
                scope="col"
                style={{ width: widths[i] }}
                className={isNumericField(f) ? classes.number : undefined}
              >
                <div className={classes.sort}>{columnLabel(entity, fields, f)}</div>
              </th>
            ))}
          </tr>
        </thead>
        {sortGroups(groupField, totals.groups)
          .slice(0, limit)
          .map((group, i) => (
            <GroupRows
              key={group.condition}
              {...{ entity, groupField, fields, query, group, totals }}
              initiallyOpen={i < initiallyOpen}
            />
          ))}
        {totals.groups.length > limit && (
          <tbody>
            <MoreRow
              columns={fields.length}
              label={i18n.t("Show more groups")}
              onClick={() => setLimit(limit + groupsPerPage)}
            />
          </tbody>
        )}
        <tfoot>
          <TotalsRow fields={fields} totals={totals} />
        </tfoot>
      </table>
    </div>
  );
}

function GroupRows({
  entity,
  groupField,
  fields,
  query,
  group,
  totals,
  initiallyOpen,
}: Props & { group: GroupTotals; totals: Totals; initiallyOpen: boolean }) {
  const [open, setOpen] = useState(initiallyOpen);
  const [limit, setLimit] = useState(rowsPerPage);
  const records = useRecords(
    {
      ...query,
      filter: allOf(query.filter, `${groupField.name} ${exactCondition(groupField, group.value) ?? group.condition}`),
    },
    open,
    rowsPerPage,
  );
  const items = open ? (records.data?.pages.flatMap((p) => p.items) ?? []) : [];
  const summed = fields.filter(isAdditive);
  const name = textOf(groupField, group.value);
  return (
    <tbody>
      <tr className={classes.group}>
        <td>
          <button type="button" aria-expanded={open} onClick={() => setOpen(!open)}>
            <Icon name={open ? "expand" : "collapsed"} size={14} />
            {name && groupField.kind === "choice" ? (
              <ChoiceTag field={groupField} value={String(group.value)} />
            ) : (
              <span>{name || i18n.t("(empty)")}</span>
            )}
            <small>{group.count.toLocaleString(numberLocale())}</small>
          </button>
        </td>
        {fields.slice(1).map((f) => (
          <td key={f.name} className={classes.number}>
            {summed.includes(f) && <Sum amounts={group.sums[summed.indexOf(f)]} totals={totals} exact />}
            {f === summed[0] && <LeftOut {...group.leftOut} />}
          </td>
        ))}
      </tr>
      {items.slice(0, limit).map((item) => (
        <tr key={item.id} className={classes.row}>
          <td className={classes.indented}>
            <TitleLink entity={entity} item={item} fields={titleColumnFields(entity, fields)} />
          </td>
          {fields.slice(1).map((f) => (
            <ValueCell key={f.name} field={f} item={item} entity={entity.name} />
          ))}
        </tr>
      ))}
      {open && records.error && (
        <MoreRow columns={fields.length} label={i18n.t("Try again")} onClick={() => records.refetch()} />
      )}
      {open && records.data && group.count > limit && (
        <MoreRow
          columns={fields.length}
          label={i18n.t("Show more")}
          onClick={() => {
            setLimit(limit + rowsPerPage);
            if (records.hasNextPage && items.length < limit + rowsPerPage) records.fetchNextPage();
          }}
        />
      )}
    </tbody>
  );
}

const MoreRow = ({ columns, label, onClick }: { columns: number; label: string; onClick: () => void }) => (
  <tr>
    <td colSpan={columns}>
      <Button size="compact-sm" variant="subtle" onClick={onClick}>
        {label}
      </Button>
    </td>
  </tr>
);

// sortGroups orders the groups like the field's options, then by name, and puts the one without a value last.
function sortGroups(groupField: Field, groups: GroupTotals[]): GroupTotals[] {
  const options = groupField.options?.map((o) => o.value) ?? [];
  const collator = new Intl.Collator(i18n.locale);
  const keyed = groups.map((group) => {
    const [name, position] = [textOf(groupField, group.value), options.indexOf(String(group.value))];
    return { group, name, rank: position >= 0 ? position : options.length + Number(name === "") };
  });
  return keyed.sort((a, b) => a.rank - b.rank || collator.compare(a.name, b.name)).map((k) => k.group);
}
