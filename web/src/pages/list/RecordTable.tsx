import { i18n } from "@lingui/core";
import { Checkbox } from "@mantine/core";
import { useVirtualizer } from "@tanstack/react-virtual";
import { type CSSProperties, useCallback, useEffect, useRef } from "react";
import { useBookmarked } from "../../api/bookmarks";
import type { Rows } from "../../api/rows";
import { isAdditive, useListTotals } from "../../api/totals";
import type { Entity, Field } from "../../api/types";
import { useDensity } from "../../shell/preferences";
import { pluralOf } from "../../ui/labels";
import { columnLabel, defaultWidthOf, totalWidthOf } from "./columns";
import { HeaderCell } from "./HeaderCell";
import classes from "./list.module.css";
import { LoadingRow, Row, TotalsRow } from "./Row";
import type { Selection } from "./selection";
import { useCellNavigation } from "./useCellNavigation";

const checkboxWidth = 36; // pixels; must match the style sheet
const prefetchRows = 10; // rows prefetched above and below the viewport
const fetchDelayMs = 60; // milliseconds that rows must stay in view before they are fetched
const maxHeight = 32_000_000; // pixels; browsers cannot render a much taller element

// rowHeightFor returns the row height in pixels. Rows shrink in lists of about a million records, to stay
// within maxHeight.
const rowHeightFor = (count: number, compact: boolean) =>
  Math.max(20, Math.min(compact ? 34 : 42, Math.floor(maxHeight / Math.max(count, 1))));

export interface RecordListProps {
  entity: Entity;
  fields: Field[];
  rows: Rows;
}

interface Props extends RecordListProps {
  filter: string;
  previewed?: number; // index of the row that is shown in the preview
  onPreview: (index: number) => void;
  selection: Selection;
  sort: string;
  onSort: (name: string, keepOthers: boolean) => void;
  widths: Record<string, number>;
  onWidth: (name: string, width: number) => void;
  onMove: (name: string, before: string) => void;
}

// RecordTable is a virtualized table: it renders only the visible rows.
export function RecordTable({
  entity,
  fields,
  rows: { items, count, show },
  filter,
  previewed,
  onPreview,
  selection,
  sort,
  onSort,
  widths,
  onWidth,
  onMove,
}: Props) {
  const scroll = useRef<HTMLDivElement>(null);
  const rowHeight = rowHeightFor(count, useDensity()[0] === "compact");
  const rows = useVirtualizer({
    count,
    getScrollElement: () => scroll.current,
    estimateSize: () => rowHeight,
    scrollPaddingEnd: 72, // height of the header and the footer
    overscan: 4,
  });
  const visible = rows.getVirtualItems();
  const [from = 0, to = 0] = [visible[0]?.index, visible.at(-1)?.index];
  useEffect(() => {
    const timer = setTimeout(
      () => show(Math.max(from - prefetchRows, 0), Math.min(to + prefetchRows, count - 1)),
      fetchDelayMs,
    );
    return () => clearTimeout(timer);
  }, [from, to, count, show]);
  const onKeyDown = useCellNavigation(scroll, count, Math.max(to - from - 8, 1), (index) => rows.scrollToIndex(index));
  const { selected, everything } = selection;
  const selectionRef = useRef(selection);
  selectionRef.current = selection;
  const selectRow = useCallback(
    (index: number, extendRange: boolean) => selectionRef.current.select(index, extendRange),
    [],
  );
  const [starred, setFavorite] = useBookmarked("favorite", entity.name);
  const summed = fields.filter(isAdditive);
  const hasFooter = summed.length > 0;
  const { totals } = useListTotals({ entity: entity.name, filter, fields: summed }, hasFooter);
  useEffect(() => {
    if (previewed !== undefined) rows.scrollToIndex(previewed);
  }, [previewed, rows]);
  const allChecked = everything || (items.size > 0 && selected.size === items.size);
  const totalWidth = (f: Field) => totalWidthOf(totals?.grandTotal.sums[summed.indexOf(f)] ?? []);
  const width = (f: Field) => widths[f.name] ?? Math.max(defaultWidthOf(f, f === fields[0]), totalWidth(f));
  const bottomSpacerHeight = rows.getTotalSize() - (visible.at(-1)?.end ?? 0);
  return (
    <div className={classes.scroll} ref={scroll} style={{ "--row": `${rowHeight}px` } as CSSProperties}>
      <table
        className={classes.table}
        style={{ width: fields.reduce((sum, f) => sum + width(f), checkboxWidth) }}
        aria-label={i18n.t("List of {plural}", { plural: pluralOf(entity) })}
        aria-rowcount={count + (hasFooter ? 2 : 1)}
      >
        <thead>
          <tr aria-rowindex={1}>
            <th className={classes.check}>
              <Checkbox
                size="xs"
                aria-label={i18n.t("Select all loaded records")}
                checked={allChecked}
                disabled={selection.locked}
                indeterminate={!allChecked && selected.size > 0}
                onChange={selection.selectLoaded}
              />
            </th>
            {fields.map((f) => (
              <HeaderCell
                key={f.name}
                field={f}
                label={columnLabel(entity, fields, f)}
                width={width(f)}
                {...{ sort, onSort, onWidth, onMove }}
              />
            ))}
          </tr>
        </thead>
        <tbody onKeyDown={onKeyDown}>
          <Spacer height={visible[0]?.start ?? 0} />
          {visible.map(({ index }) => {
            const item = items.get(index);
            if (!item) return <LoadingRow key={index} index={index} columns={fields.length + 1} />;
            return (
              <Row
                key={item.id}
                {...{ entity, fields, item, index, onPreview }}
                previewed={index === previewed}
                selected={everything || selected.has(item.id)}
                starred={starred.has(item.id)}
                locked={selection.locked}
                onSelect={selectRow}
                onStar={setFavorite}
              />
            );
          })}
          <Spacer height={bottomSpacerHeight} />
        </tbody>
        {hasFooter && (
          <tfoot>
            <TotalsRow fields={fields} totals={totals} rowIndex={count + 2} />
          </tfoot>
        )}
      </table>
    </div>
  );
}

// Spacer takes up the height of the rows that are not rendered.
const Spacer = ({ height }: { height: number }) =>
  height > 0 && (
    <tr className={classes.space} aria-hidden>
      <td style={{ height }} />
    </tr>
  );
