import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack, Text } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { Problem } from "../../api/client";
import type { Entity } from "../../api/types";

// EmptyList explains why a list is empty and offers a next step.
export function EmptyList({
  entity,
  filtered,
  onShowAll,
}: {
  entity: Entity;
  filtered: boolean;
  onShowAll: () => void;
}) {
  return (
    <Stack align="center" py="xl" gap="sm">
      <Text fw={600}>{filtered ? i18n.t("No records match your search or filters.") : i18n.t("No records yet.")}</Text>
      {filtered ? (
        <Button variant="default" onClick={onShowAll}>
          {i18n.t("Show all")}
        </Button>
      ) : (
        <Button
          renderRoot={(props) => <Link to="/$entity/$id" params={{ entity: entity.name, id: "new" }} {...props} />}
        >
          {i18n.t("Create record")}
        </Button>
      )}
    </Stack>
  );
}

// ListError shows a load error and offers to retry or reset the list.
export function ListError({ error, onRetry, onReset }: { error: Error; onRetry: () => void; onReset?: () => void }) {
  const item = error instanceof Problem && error.item;
  return (
    <Alert color="red" title={i18n.t("Could not load the list")}>
      <Text size="sm">
        {item && `${item}: `}
        {error.message}
      </Text>
      <Group mt="sm">
        <Button size="xs" variant="default" onClick={onRetry}>
          {i18n.t("Try again")}
        </Button>
        {onReset && (
          <Button size="xs" variant="default" onClick={onReset}>
            {i18n.t("Show all records")}
          </Button>
        )}
      </Group>
    </Alert>
  );
}
