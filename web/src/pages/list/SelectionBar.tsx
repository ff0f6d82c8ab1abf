import { i18n } from "@lingui/core";
import { Button, Group, Modal, Paper, Text } from "@mantine/core";
import { Suspense, useState } from "react";
import type { MassTarget } from "../../api/mass";
import type { Entity } from "../../api/types";
import { lazy } from "../../ui/lazy";
import type { Selection } from "./selection";

const MassUpdate = lazy(() => import("./MassUpdate").then((m) => ({ default: m.MassUpdate })));
const MassDelete = lazy(() => import("./MassUpdate").then((m) => ({ default: m.MassDelete })));

interface Props {
  entity: Entity;
  filter: string;
  selection: Selection;
  count?: number; // total number of results
}

// SelectionBar shows the number of selected records and the actions for them.
export function SelectionBar({ entity, filter, selection, count }: Props) {
  const [action, setAction] = useState<"" | "change" | "delete">("");
  const { selected, everything } = selection;
  const n = everything ? (count ?? selected.size) : selected.size;
  if (n === 0 && !action) return null;
  const mass: MassTarget = { entity: entity.name, filter, chosen: everything ? undefined : [...selected.values()] };
  const finishAction = () => {
    setAction("");
    selection.clear();
  };
  const dialogProps = { entity, mass, count: n, onDone: finishAction };
  return (
    <Paper withBorder px="sm" py={6} role="region" aria-label={i18n.t("Selected records")}>
      <Group gap="sm">
        <Text size="sm" fw={600} role="status">
          {i18n.t("{n, plural, one {# record selected} other {# records selected}}", { n })}
        </Text>
        {!everything && count !== undefined && count > n && (
          <Button size="compact-sm" variant="subtle" onClick={selection.selectAll}>
            {i18n.t("Select all {count}", { count })}
          </Button>
        )}
        <Button size="compact-sm" onClick={() => setAction("change")}>
          {i18n.t("Edit…")}
        </Button>
        <Button size="compact-sm" variant="light" color="red" onClick={() => setAction("delete")}>
          {i18n.t("Delete…")}
        </Button>
        <Button size="compact-sm" variant="subtle" onClick={selection.clear}>
          {i18n.t("Clear selection")}
        </Button>
      </Group>
      <Modal
        lockScroll={false}
        opened={action === "change"}
        onClose={() => setAction("")}
        title={i18n.t("Mass update")}
      >
        <Suspense>
          <MassUpdate {...dialogProps} />
        </Suspense>
      </Modal>
      <Modal
        lockScroll={false}
        opened={action === "delete"}
        onClose={() => setAction("")}
        title={i18n.t("Delete records")}
      >
        <Suspense>
          <MassDelete {...dialogProps} />
        </Suspense>
      </Modal>
    </Paper>
  );
}
