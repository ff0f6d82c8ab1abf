import { i18n } from "@lingui/core";
import { Checkbox } from "@mantine/core";
import { useVirtualizer } from "@tanstack/react-virtual";
import { type CSSProperties, useCallback, useEffect, useRef } from "react";
import { useFavour, useFavourites } from "../../api/favourites";
import type { Rows } from "../../api/lists";
import type { Entity, Field } from "../../api/types";
import { pluralOf } from "../../ui/labels";
import { widthOf } from "./columns";
import { HeaderCell } from "./HeaderCell";
import classes from "./list.module.css";
import { Coming, Row } from "./Row";
import { useRowKeys } from "./rowKeys";
import type { Selection } from "./selection";

const checkWidth = 40; // pixels, as the style sheet has it
const ahead = 30; // rows above and below those in view that are read as well
const pause = 60; // milliseconds for which a part of the list has to stay in view to be read
const tallest = 32_000_000; // pixels: browsers draw no list that is much higher

// heightOf is how high a row is, in pixels. Lists of a million have lower ones.
const heightOf = (count: number) => Math.max(20, Math.min(40, Math.floor(tallest / Math.max(count, 1))));

export interface RecordsShown {
  entity: Entity;
  fields: Field[];
  rows: Rows;
}

interface Props extends RecordsShown {
  selection: Selection;
  sort: string;
  onSort: (name: string, keep: boolean) => void;
  widths: Record<string, number>;
  onWidth: (name: string, width: number) => void;
  onMove: (name: string, before: string) => void;
}

// RecordTable shows any number of records: only the rows in view are drawn.
export function RecordTable({
  entity,
  fields,
  rows: { items, count, show },
  selection,
  sort,
  onSort,
  widths,
  onWidth,
  onMove,
}: Props) {
  const scroll = useRef<HTMLDivElement>(null);
  const rowHeight = heightOf(count);
  const rows = useVirtualizer({
    count,
    getScrollElement: () => scroll.current,
    estimateSize: () => rowHeight,
    scrollPaddingStart: 40, // the head
    overscan: 4,
  });
  const drawn = rows.getVirtualItems();
  const [from = 0, to = 0] = [drawn[0]?.index, drawn.at(-1)?.index];
  useEffect(() => {
    const soon = setTimeout(() => show(Math.max(from - ahead, 0), Math.min(to + ahead, count - 1)), pause);
    return () => clearTimeout(soon);
  }, [from, to, count, show]);
  const keys = useRowKeys(scroll, count, Math.max(to - from - 8, 1), (index) => rows.scrollToIndex(index));
  const { chosen, everything } = selection;
  const latest = useRef(selection);
  latest.current = selection;
  const choose = useCallback((index: number, through: boolean) => latest.current.choose(index, through), []);
  const [starred, star] = useStars(entity.name);
  const all = everything || (items.size > 0 && chosen.size === items.size);
  const width = (f: Field) => widths[f.name] ?? (f === fields[0] ? 280 : widthOf(f));
  const below = rows.getTotalSize() - (drawn.at(-1)?.end ?? 0);
  return (
    <div className={classes.scroll} ref={scroll} style={{ "--row": `${rowHeight}px` } as CSSProperties}>
      <table
        className={classes.table}
        style={{ width: fields.reduce((sum, f) => sum + width(f), checkWidth), minWidth: "100%" }}
        aria-label={i18n.t("{what}, a list", { what: pluralOf(entity) })}
        aria-rowcount={count + 1}
      >
        <thead>
          <tr aria-rowindex={1}>
            <th className={classes.check}>
              <Checkbox
                size="xs"
                aria-label={i18n.t("Choose all shown")}
                checked={all}
                disabled={selection.locked}
                indeterminate={!all && chosen.size > 0}
                onChange={selection.chooseShown}
              />
            </th>
            {fields.map((f) => (
              <HeaderCell key={f.name} field={f} width={width(f)} {...{ sort, onSort, onWidth, onMove }} />
            ))}
          </tr>
        </thead>
        <tbody onKeyDown={keys}>
          <Space height={drawn[0]?.start ?? 0} />
          {drawn.map(({ index }) => {
            const item = items.get(index);
            if (!item) return <Coming key={index} index={index} columns={fields.length + 1} />;
            return (
              <Row
                key={item.id}
                {...{ entity, fields, item, index }}
                chosen={everything || chosen.has(item.id)}
                starred={starred.has(item.id)}
                locked={selection.locked}
                onChoose={choose}
                onStar={star}
              />
            );
          })}
          <Space height={below} />
        </tbody>
      </table>
    </div>
  );
}

// useStars returns which records are favourites, and how to make one so.
function useStars(entity: string) {
  const { data } = useFavourites();
  const { mutate, isPending, variables } = useFavour();
  const star = useCallback((id: string, on: boolean) => mutate({ entity, id, on }), [entity, mutate]);
  const starred = new Set(data?.map((f) => f.id));
  if (isPending && variables.on) starred.add(variables.id);
  if (isPending && !variables.on) starred.delete(variables.id);
  return [starred, star] as const;
}

// Space stands for the rows that are not drawn.
const Space = ({ height }: { height: number }) =>
  height > 0 && (
    <tr className={classes.space} aria-hidden>
      <td style={{ height }} />
    </tr>
  );
