import { i18n } from "@lingui/core";
import { notifications } from "@mantine/notifications";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useCallback, useEffect, useState } from "react";
import { queryClient } from "../../api/hooks";
import { listItemQuery, useRecordsPerChoice } from "../../api/lists";
import { etagOf, updateRecord } from "../../api/records";
import { amountField, useTotals } from "../../api/totals";
import type { Entity, Field, Item } from "../../api/types";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { isFinalChange } from "../../ui/inputValue";
import { choiceLabel } from "../../ui/labels";
import { closingValues } from "../../ui/stages";
import { titleOf } from "../../ui/title";
import { BoardColumn } from "./BoardColumn";
import { choiceValueOf, columnValues } from "./board";
import classes from "./list.module.css";

interface Props {
  entity: Entity;
  groupField: Field;
  items: Item[]; // the list's first records, shown until the per-column records load
  query: { entity: string; filter: string; sort: string; fields: string };
}

// Board shows records in one column per value of a choice field.
export function Board({ entity, groupField, items, query }: Props) {
  const amount = amountField(entity);
  const { totals } = useTotals({
    entity: entity.name,
    filter: query.filter,
    fields: amount ? [amount] : [],
    group: groupField.name,
  });
  const recordsPerColumn = useRecordsPerChoice(query, groupField.name);
  const move = useMutation({
    mutationFn: ({ item, to }: { item: Item; to: string }) =>
      updateRecord(entity.name, item.id, etagOf(item), {
        [groupField.name]: to || null,
        ...closingValues(entity, groupField.settings?.find((s) => s.name === to)?.result),
      }),
    onSuccess: async (_, { item }) => {
      await queryClient.invalidateQueries({ queryKey: ["list", entity.name] });
      await queryClient.prefetchQuery(listItemQuery(query, item.id));
    },
    onError: (error) =>
      notifications.show({
        color: "red",
        title: i18n.t("Could not move the record"),
        message: error.message,
        autoClose: false,
      }),
  });
  const { mutate } = move;
  const [finalMove, confirmFinalMove] = useState<{ item: Item; to: string }>();
  const onMove = useCallback(
    (item: Item, to: string) =>
      (isFinalChange(groupField, item[groupField.name], to) ? confirmFinalMove : mutate)({ item, to }),
    [mutate, groupField],
  );
  const pendingMove = move.isPending ? move.variables : undefined;
  // Pin the last moved card to the top, because its sorted position may be far below the visible cards.
  const movedID = move.variables?.item.id ?? "";
  const movedRecord = useQuery({ ...listItemQuery(query, movedID), enabled: move.isSuccess });
  const pinnedItems = pendingMove ? [pendingMove.item] : move.isSuccess ? (movedRecord.data?.items ?? []) : [];
  const initialItems = [
    ...pinnedItems,
    ...(recordsPerColumn.data?.items ?? items).filter((it) => it.id !== pinnedItems[0]?.id),
  ];
  useEffect(() => {
    if (move.status === "idle" || document.activeElement !== document.body) return;
    document.querySelector<HTMLElement>(`[data-card="${movedID}"] button`)?.focus();
  }, [move.status, movedID]);
  const columnOf = (item: Item) =>
    pendingMove?.item.id === item.id ? pendingMove.to : choiceValueOf(item, groupField);
  return (
    <section className={classes.board} aria-label={i18n.t("Board by {field}", { field: groupField.label })}>
      {columnValues(groupField, totals?.groups).map((value) => (
        <BoardColumn
          key={value}
          {...{ entity, groupField, value, totals, columnOf }}
          query={query}
          initialItems={initialItems}
          loaded={
            recordsPerColumn.isSuccess && !recordsPerColumn.isPlaceholderData && !move.isPending && totals !== undefined
          }
          onMove={onMove}
        />
      ))}
      {finalMove && (
        <ActionDialog
          title={titleOf(entity, finalMove.item)}
          label={i18n.t("Move to {status}", { status: choiceLabel(groupField, finalMove.to) })}
          action={async () => mutate(finalMove)}
          onClose={() => confirmFinalMove(undefined)}
        >
          {i18n.t("This change cannot be undone.")}
        </ActionDialog>
      )}
    </section>
  );
}
