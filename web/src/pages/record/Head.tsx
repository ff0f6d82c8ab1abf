import { i18n } from "@lingui/core";
import { Badge, Button, Group, Menu, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Suspense, useState } from "react";
import { useFavour, useFavourites } from "../../api/favourites";
import { queries } from "../../api/hooks";
import { remove, tokenOf } from "../../api/records";
import type { Entity, Item } from "../../api/types";
import { lazy } from "../../ui/lazy";
import { Star } from "../../ui/Star";
import { Convert } from "./Convert";

const Merging = lazy(() => import("./Merging").then((m) => ({ default: m.Merging })));
const Sharing = lazy(() => import("./Sharing").then((m) => ({ default: m.Sharing })));

// Head names a record, and has what can be done with all of it.
export function Head({
  entity,
  item,
  title,
  onEdit,
}: {
  entity: Entity;
  item: Item;
  title: string;
  onEdit: () => void;
}) {
  const [open, setOpen] = useState<"share" | "merge">();
  const gone = useMutation({
    mutationFn: () => remove(entity.name, item.id, tokenOf(item)),
    onSuccess: () => queries.invalidateQueries({ queryKey: ["item", entity.name, item.id] }),
  });
  const favourites = useFavourites();
  const favour = useFavour();
  const starred = favour.isPending ? favour.variables.on : (favourites.data?.some((f) => f.id === item.id) ?? false);
  const close = () => setOpen(undefined);
  return (
    <Group justify="space-between" align="start">
      <div>
        <Group gap={4}>
          <Badge variant="light" tt="none">
            {entity.label}
          </Badge>
          <Star
            title={title}
            on={starred}
            onTurn={() => favour.mutate({ entity: entity.name, id: item.id, on: !starred })}
          />
        </Group>
        <Title order={1} style={{ overflowWrap: "anywhere" }}>
          {title}
        </Title>
      </div>
      <Group gap="xs">
        {entity.name === "lead" && item.status !== "converted" && <Convert lead={item} />}
        <Button variant="default" onClick={onEdit}>
          {i18n.t("Edit")}
        </Button>
        <Menu position="bottom-end">
          <Menu.Target>
            <Button variant="default">{i18n.t("More…")}</Button>
          </Menu.Target>
          <Menu.Dropdown>
            <Menu.Item onClick={() => setOpen("share")}>{i18n.t("Share…")}</Menu.Item>
            <Menu.Item onClick={() => setOpen("merge")}>{i18n.t("Merge with another…")}</Menu.Item>
          </Menu.Dropdown>
        </Menu>
        <Button variant="subtle" color="red" loading={gone.isPending} onClick={() => gone.mutate()}>
          {i18n.t("Delete")}
        </Button>
      </Group>
      {gone.error && (
        <Text c="red" role="alert">
          {gone.error.message}
        </Text>
      )}
      <Suspense>
        {open === "share" && <Sharing entity={entity} id={item.id} title={title} onClose={close} />}
        {open === "merge" && <Merging entity={entity} item={item} title={title} onClose={close} />}
      </Suspense>
    </Group>
  );
}
