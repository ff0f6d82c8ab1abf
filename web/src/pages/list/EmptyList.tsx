import { i18n } from "@lingui/core";
import { Alert, Button, Group, Text } from "@mantine/core";
import { Problem } from "../../api/client";
import { useCanCreate } from "../../api/currentUser";
import type { Entity } from "../../api/types";
import { NewButton } from "../../ui/form/NewButton";
import { iconOf } from "../../ui/Icon";
import { EmptyState } from "../../ui/Panel";
import classes from "./list.module.css";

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
  const canCreate = useCanCreate()(entity.name);
  const hint = canCreate
    ? i18n.t("Create the first one, or import them from a file.")
    : i18n.t("Records appear here when your colleagues add them.");
  return (
    <div className={`${classes.scroll} ${classes.centered}`}>
      {filtered ? (
        <EmptyState
          icon="search"
          title={i18n.t("No records match your search or filters.")}
          hint={i18n.t("Remove a filter or choose another view.")}
        >
          <Button variant="default" onClick={onShowAll}>
            {i18n.t("Show all")}
          </Button>
        </EmptyState>
      ) : (
        <EmptyState icon={iconOf(entity.name)} title={i18n.t("No records yet.")} hint={hint}>
          <NewButton entity={entity.name}>{i18n.t("Create record")}</NewButton>
        </EmptyState>
      )}
    </div>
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
