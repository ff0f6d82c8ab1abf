import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack, Text } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { Problem } from "../../api/client";
import type { Entity } from "../../api/types";

// Nothing says why a list is empty, and what to do.
export function Nothing({ entity, narrowed, onAll }: { entity: Entity; narrowed: boolean; onAll: () => void }) {
  return (
    <Stack align="center" py="xl" gap="sm">
      <Text fw={600}>
        {narrowed ? i18n.t("Nothing here fits what you are looking for.") : i18n.t("There is nothing here yet.")}
      </Text>
      {narrowed ? (
        <Button variant="default" onClick={onAll}>
          {i18n.t("Show all")}
        </Button>
      ) : (
        <Button
          renderRoot={(props) => <Link to="/$entity/$id" params={{ entity: entity.name, id: "new" }} {...props} />}
        >
          {i18n.t("Enter the first one")}
        </Button>
      )}
    </Stack>
  );
}

// Trouble says what the node could not do, and offers to try again or to begin anew.
export function Trouble({ error, onRetry, onReset }: { error: Error; onRetry: () => void; onReset?: () => void }) {
  const item = error instanceof Problem && error.item;
  return (
    <Alert color="red" title={i18n.t("This list cannot be shown")}>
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
