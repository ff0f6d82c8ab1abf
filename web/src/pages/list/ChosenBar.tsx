import { i18n } from "@lingui/core";
import { Button, Group, Modal, Paper, Text } from "@mantine/core";
import { Suspense, useState } from "react";
import type { Entity } from "../../api/types";
import { lazy } from "../../ui/lazy";
import type { Selection } from "./selection";

const ChangeMany = lazy(() => import("./ChangeMany").then((m) => ({ default: m.ChangeMany })));
const DeleteMany = lazy(() => import("./ChangeMany").then((m) => ({ default: m.DeleteMany })));

interface Props {
  entity: Entity;
  filter: string;
  selection: Selection;
  count?: number; // of all results
}

// ChosenBar says how many records are chosen, and what can be done with them.
export function ChosenBar({ entity, filter, selection, count }: Props) {
  const [doing, setDoing] = useState<"" | "change" | "delete">("");
  const { chosen, everything } = selection;
  const n = everything ? (count ?? chosen.size) : chosen.size;
  if (n === 0 && !doing) return null;
  const mass = { entity: entity.name, filter, chosen: everything ? undefined : [...chosen.values()] };
  const done = () => {
    setDoing("");
    selection.clear();
  };
  const what = { entity, mass, count: n, onDone: done };
  return (
    <Paper withBorder px="sm" py={6} role="region" aria-label={i18n.t("Chosen records")}>
      <Group gap="sm">
        <Text size="sm" fw={600} role="status">
          {i18n.t("{n, plural, one {# record chosen} other {# records chosen}}", { n })}
        </Text>
        {!everything && count !== undefined && count > n && (
          <Button size="compact-sm" variant="subtle" onClick={selection.chooseEverything}>
            {i18n.t("Choose all {count}", { count })}
          </Button>
        )}
        <Button size="compact-sm" onClick={() => setDoing("change")}>
          {i18n.t("Change…")}
        </Button>
        <Button size="compact-sm" variant="light" color="red" onClick={() => setDoing("delete")}>
          {i18n.t("Delete…")}
        </Button>
        <Button size="compact-sm" variant="subtle" onClick={selection.clear}>
          {i18n.t("Choose none")}
        </Button>
      </Group>
      <Modal
        lockScroll={false}
        opened={doing === "change"}
        onClose={() => setDoing("")}
        title={i18n.t("Change many records")}
      >
        <Suspense>
          <ChangeMany {...what} />
        </Suspense>
      </Modal>
      <Modal
        lockScroll={false}
        opened={doing === "delete"}
        onClose={() => setDoing("")}
        title={i18n.t("Delete many records")}
      >
        <Suspense>
          <DeleteMany {...what} />
        </Suspense>
      </Modal>
    </Paper>
  );
}
