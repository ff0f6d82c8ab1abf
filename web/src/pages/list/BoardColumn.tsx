import { dropTargetForElements } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { i18n } from "@lingui/core";
import { Button } from "@mantine/core";
import { useEffect, useRef, useState } from "react";
import { useRecords } from "../../api/lists";
import type { Totals } from "../../api/totals";
import type { Entity, Field, Item } from "../../api/types";
import { LeftOut, Sum } from "../../ui/FieldValue";
import { allOf, quoted } from "../../ui/filter/text";
import { numberLocale } from "../../ui/format";
import { choiceLabel } from "../../ui/labels";
import { ChoiceTag, Tag } from "../../ui/Tag";
import { BoardCard } from "./BoardCard";
import classes from "./list.module.css";
import { useQuietDeals } from "./quiet";

const pageSize = 20; // cards shown initially, and added by each "Show more"

interface Props {
  entity: Entity;
  groupField: Field;
  value: string;
  totals?: Totals; // of all columns
  initialItems: Item[]; // the first records of every column, which Board loads in one request
  loaded: boolean; // initialItems and the column counts have finished loading
  query: { entity: string; filter: string; sort: string; fields: string };
  columnOf: (item: Item) => string;
  onMove: (item: Item, to: string) => void;
}

// BoardColumn shows the records whose groupField has the given value. It takes them from initialItems, and
// runs its own query only if none of its records are there or the user clicks "Show more".
export function BoardColumn({
  entity,
  groupField,
  value,
  totals,
  initialItems,
  loaded,
  query,
  columnOf,
  onMove,
}: Props) {
  const sum = totals?.groups.find((g) => String(g.value ?? "") === value);
  const count = sum?.count ?? 0;
  const [limit, setLimit] = useState(pageSize);
  const expanded = limit > pageSize;
  const initialColumnItems = initialItems.filter((it) => columnOf(it) === value);
  const needsQuery = expanded || (loaded && initialColumnItems.length === 0 && count > 0);
  const condition = value ? `${groupField.name} == ${quoted(value)}` : `${groupField.name} == null`;
  const records = useRecords({ ...query, filter: allOf(query.filter, condition) }, needsQuery);
  const fetchedItems = needsQuery ? (records.data?.pages.flatMap((p) => p.items) ?? []) : [];
  const itemsByID = new Map([...initialColumnItems, ...fetchedItems].map((it) => [it.id, it]));
  const items = [...itemsByID.values()].filter((it) => columnOf(it) === value);
  const quiet = useQuietDeals(needsQuery ? items.slice(0, limit) : loaded ? initialItems : []); // the columns share one request
  const [column, isDragOver] = useCardDropTarget((item) => {
    if (columnOf(item) !== value) onMove(item, value);
  });
  const name = value ? choiceLabel(groupField, value) : i18n.t("(empty)");
  return (
    <section
      ref={column}
      className={`${classes.lane} ${isDragOver ? classes.target : ""}`}
      aria-label={name}
      data-empty={(totals && items.length + count === 0) || undefined}
    >
      <header className={classes.laneHead}>
        <h2>
          {value ? <ChoiceTag field={groupField} value={value} /> : <Tag>{name}</Tag>}{" "}
          <small>{totals && count.toLocaleString(numberLocale())}</small>
        </h2>
        <Sum amounts={sum?.sums[0]} totals={totals} />
      </header>
      <LeftOut {...sum?.leftOut} />
      <ul className={classes.laneCards}>
        {items.slice(0, limit).map((item) => (
          <BoardCard key={item.id} {...{ entity, groupField, item, onMove }} quiet={quiet.includes(item.id)} />
        ))}
        {(count > items.length || items.length > limit) && (
          <li>
            <Button
              size="compact-xs"
              variant="subtle"
              loading={records.isFetching}
              onClick={() => {
                setLimit(limit + pageSize);
                if (needsQuery && records.hasNextPage && items.length < limit + pageSize) records.fetchNextPage();
              }}
            >
              {i18n.t("Show more")}
            </Button>
          </li>
        )}
      </ul>
    </section>
  );
}

function useCardDropTarget(onDrop: (item: Item) => void) {
  const column = useRef<HTMLElement>(null);
  const [isDragOver, setDragOver] = useState(false);
  const onDropRef = useRef(onDrop);
  onDropRef.current = onDrop;
  useEffect(() => {
    if (!column.current) return;
    return dropTargetForElements({
      element: column.current,
      canDrop: ({ source }) => "card" in source.data,
      onDragEnter: () => setDragOver(true),
      onDragLeave: () => setDragOver(false),
      onDrop: ({ source }) => {
        setDragOver(false);
        onDropRef.current(source.data.card as Item);
      },
    });
  }, []);
  return [column, isDragOver] as const;
}
