import { i18n } from "@lingui/core";
import { Badge, Button, Group, Menu, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Suspense, useState } from "react";
import { useFavorites, useSetFavorite } from "../../api/favorites";
import { queryClient } from "../../api/hooks";
import { etagOf, removeRecord } from "../../api/records";
import type { Entity, Item } from "../../api/types";
import { lazy } from "../../ui/lazy";
import { Star } from "../../ui/Star";
import { ConvertLead } from "./ConvertLead";

const MergeDialog = lazy(() => import("./MergeDialog").then((m) => ({ default: m.MergeDialog })));
const ShareDialog = lazy(() => import("./ShareDialog").then((m) => ({ default: m.ShareDialog })));

// RecordHeader shows a record's title and the actions that apply to the whole record.
export function RecordHeader({
  entity,
  item,
  title,
  locked,
  onEdit,
}: {
  entity: Entity;
  item: Item;
  title: string;
  locked: boolean; // part of an issued document
  onEdit: () => void;
}) {
  const [dialog, setDialog] = useState<"share" | "merge">();
  const deleteRecord = useMutation({
    mutationFn: () => removeRecord(entity.name, item.id, etagOf(item)),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["item", entity.name, item.id] }),
  });
  const favorites = useFavorites();
  const setFavorite = useSetFavorite();
  const starred = setFavorite.isPending
    ? setFavorite.variables.favorite
    : (favorites.data?.some((f) => f.entity === entity.name && f.id === item.id) ?? false);
  const fulfilled = entity.name === "order" && Boolean(item.shipment_status || item.invoice_status);
  const close = () => setDialog(undefined);
  return (
    <Group justify="space-between" align="start">
      <div>
        <Group gap={4}>
          <Badge variant="light" tt="none">
            {entity.label}
          </Badge>
          <Star
            title={title}
            starred={starred}
            onToggle={() => setFavorite.mutate({ entity: entity.name, id: item.id, favorite: !starred })}
          />
        </Group>
        <Title order={1} style={{ overflowWrap: "anywhere" }}>
          {title}
        </Title>
      </div>
      <Group gap="xs">
        {entity.name === "lead" && item.status !== "converted" && <ConvertLead lead={item} />}
        <Button variant="default" onClick={onEdit}>
          {i18n.t("Edit")}
        </Button>
        <Menu position="bottom-end">
          <Menu.Target>
            <Button variant="default">{i18n.t("More…")}</Button>
          </Menu.Target>
          <Menu.Dropdown>
            <Menu.Item onClick={() => setDialog("share")}>{i18n.t("Share…")}</Menu.Item>
            {!locked && <Menu.Item onClick={() => setDialog("merge")}>{i18n.t("Merge…")}</Menu.Item>}
          </Menu.Dropdown>
        </Menu>
        {!locked && !fulfilled && (
          <Button variant="subtle" color="red" loading={deleteRecord.isPending} onClick={() => deleteRecord.mutate()}>
            {i18n.t("Delete")}
          </Button>
        )}
      </Group>
      {deleteRecord.error && (
        <Text c="red" role="alert">
          {deleteRecord.error.message}
        </Text>
      )}
      <Suspense>
        {dialog === "share" && <ShareDialog entity={entity} id={item.id} title={title} onClose={close} />}
        {dialog === "merge" && <MergeDialog entity={entity} item={item} title={title} onClose={close} />}
      </Suspense>
    </Group>
  );
}
