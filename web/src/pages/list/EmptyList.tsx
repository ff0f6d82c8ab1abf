import { i18n } from "@lingui/core";
import { Button, Group } from "@mantine/core";
import { Problem } from "../../api/client";
import { useCanCreate, useCanImport } from "../../api/currentUser";
import type { Entity } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { NewButton } from "../../ui/form/NewButton";
import { iconOf } from "../../ui/Icon";
import { ButtonLink } from "../../ui/links";
import { EmptyState } from "../../ui/Panel";
import classes from "./list.module.css";

// sourceHint says where a document usually starts, if that is another record.
function sourceHint(entity: string): string | undefined {
  if (entity === "quote") return i18n.t("Create one from an opportunity, or start here.");
  if (entity === "order") return i18n.t("Create one from a quote, or start here.");
  if (["invoice", "shipment", "return_order"].includes(entity))
    return i18n.t("Create one from an order, or start here.");
}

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
  const canImport = useCanImport() && canCreate;
  const nextStep = canImport
    ? i18n.t("Create the first one, or import them from a file.")
    : i18n.t("Create the first one.");
  const hint = canCreate
    ? (sourceHint(entity.name) ?? nextStep)
    : i18n.t("Your role cannot create these records. Ask an administrator to add them or to give you access.");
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
          {canImport && (
            <ButtonLink variant="default" to="/import" search={{ entity: entity.name }}>
              {i18n.t("Import")}
            </ButtonLink>
          )}
        </EmptyState>
      )}
    </div>
  );
}

// ListError shows a load error and offers to retry or reset the list.
export function ListError({ error, onRetry, onReset }: { error: Error; onRetry: () => void; onReset?: () => void }) {
  const item = error instanceof Problem && error.item;
  return (
    <ErrorAlert error={item ? `${item}: ${error.message}` : error.message} title={i18n.t("Could not load the list")}>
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
    </ErrorAlert>
  );
}
