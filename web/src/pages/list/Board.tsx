import { i18n } from "@lingui/core";
import { notifications } from "@mantine/notifications";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useCallback, useEffect } from "react";
import { queries } from "../../api/hooks";
import { oneOf, useEach, useReport } from "../../api/lists";
import { change, tokenOf } from "../../api/records";
import type { Entity, Field, Item } from "../../api/types";
import { BoardColumn } from "./BoardColumn";
import { summed, sumsOf, valueIn, valuesOf } from "./board";
import classes from "./list.module.css";

interface Props {
  entity: Entity;
  by: Field;
  fields: Field[];
  items: Item[]; // the first of the list, shown until those of each column are there
  asked: { entity: string; filter: string; sort: string; fields: string };
}

// Board shows the records of a list in a column for each value of a choice field.
export function Board({ entity, by, fields, items, asked }: Props) {
  const money = summed(entity);
  const measure = money ? `count,sum(${money.name}) as total` : "count";
  const report = useReport({ entity: entity.name, filter: asked.filter, group: by.name, measure });
  const sums = sumsOf(report.data);
  const each = useEach(asked, by.name);
  const move = useMutation({
    mutationFn: ({ item, to }: { item: Item; to: string }) =>
      change(entity.name, item.id, tokenOf(item), { [by.name]: to || null }),
    onSuccess: async (_, { item }) => {
      await queries.invalidateQueries({ queryKey: ["list", entity.name] });
      await queries.prefetchQuery(oneOf(asked, item.id));
    },
    onError: (error) =>
      notifications.show({
        color: "red",
        title: i18n.t("It stays where it was"),
        message: error.message,
        autoClose: false,
      }),
  });
  const { mutate } = move;
  const onMove = useCallback((item: Item, to: string) => mutate({ item, to }), [mutate]);
  const moving = move.isPending ? move.variables : undefined;
  // The card that was moved last stands on top: in its order it may be far below those that a column shows.
  const moved = move.variables?.item.id ?? "";
  const last = useQuery({ ...oneOf(asked, moved), enabled: move.isSuccess });
  const top = moving ? [moving.item] : move.isSuccess ? (last.data?.items ?? []) : [];
  const first = [...top, ...(each.data?.items ?? items).filter((it) => it.id !== top[0]?.id)];
  useEffect(() => {
    if (move.status === "idle" || document.activeElement !== document.body) return;
    document.querySelector<HTMLElement>(`[data-card="${moved}"] button`)?.focus();
  }, [move.status, moved]);
  const place = (item: Item) => (moving?.item.id === item.id ? moving.to : valueIn(item, by));
  return (
    <section className={classes.board} aria-label={i18n.t("Board by {field}", { field: by.label })}>
      {valuesOf(by, sums).map((value) => (
        <BoardColumn
          key={value}
          {...{ entity, by, value, fields, money, asked, place }}
          sum={sums.get(value)}
          first={first}
          settled={!each.isFetching && report.isSuccess}
          onMove={onMove}
        />
      ))}
    </section>
  );
}
