import { dropTargetForElements } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { i18n } from "@lingui/core";
import { Button, Text, Title } from "@mantine/core";
import { useEffect, useRef, useState } from "react";
import { useRecords } from "../../api/lists";
import type { Entity, Field, Item } from "../../api/types";
import { all, quoted } from "../../ui/filter/text";
import { choiceOf } from "../../ui/labels";
import { textOf } from "../../ui/Value";
import { BoardCard } from "./BoardCard";
import type { Sum } from "./board";
import classes from "./list.module.css";

const step = 20; // cards shown at first, and more at a time

interface Props {
  entity: Entity;
  by: Field;
  value: string;
  fields: Field[];
  money?: Field;
  sum?: Sum;
  first: Item[]; // of all columns
  settled: boolean; // first is read
  asked: { entity: string; filter: string; sort: string; fields: string };
  place: (item: Item) => string;
  onMove: (item: Item, to: string) => void;
}

// BoardColumn shows what it has of the first records, and reads its own when that is nothing or too little.
export function BoardColumn({ entity, by, value, fields, money, sum, first, settled, asked, place, onMove }: Props) {
  const count = sum?.count ?? 0;
  const [most, setMost] = useState(step);
  const wanted = most > step;
  const early = first.filter((it) => place(it) === value);
  const own = wanted || (settled && early.length === 0 && count > 0);
  const condition = value ? `${by.name} == ${quoted(value)}` : `${by.name} == null`;
  const records = useRecords({ ...asked, filter: all(asked.filter, condition) }, own);
  const read = own ? (records.data?.pages.flatMap((p) => p.items) ?? []) : [];
  const known = new Map([...early, ...read].map((it) => [it.id, it]));
  const items = [...known.values()].filter((it) => place(it) === value);
  const [column, over] = useDrop((item) => {
    if (place(item) !== value) onMove(item, value);
  });
  const name = value ? choiceOf(by, value) : i18n.t("none");
  return (
    <section ref={column} className={`${classes.lane} ${over ? classes.target : ""}`} aria-label={name}>
      <header className={classes.laneHead}>
        <Title order={2} size="sm">
          {name}{" "}
          <Text span c="dimmed" size="sm">
            {count.toLocaleString(i18n.locale)}
          </Text>
        </Title>
        <Text size="xs">{money && sum?.totals.map((total) => textOf(money, total)).join(" · ")}</Text>
      </header>
      <ul className={classes.laneCards}>
        {items.slice(0, most).map((item) => (
          <BoardCard key={item.id} {...{ entity, by, fields, item, onMove }} />
        ))}
        {(count > items.length || items.length > most) && (
          <li>
            <Button
              size="compact-xs"
              variant="subtle"
              loading={records.isFetching}
              onClick={() => {
                setMost(most + step);
                if (own && records.hasNextPage && items.length < most + step) records.fetchNextPage();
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

function useDrop(onDrop: (item: Item) => void) {
  const column = useRef<HTMLElement>(null);
  const [over, setOver] = useState(false);
  const drop = useRef(onDrop);
  drop.current = onDrop;
  useEffect(() => {
    if (!column.current) return;
    return dropTargetForElements({
      element: column.current,
      canDrop: ({ source }) => "card" in source.data,
      onDragEnter: () => setOver(true),
      onDragLeave: () => setOver(false),
      onDrop: ({ source }) => {
        setOver(false);
        drop.current(source.data.card as Item);
      },
    });
  }, []);
  return [column, over] as const;
}
