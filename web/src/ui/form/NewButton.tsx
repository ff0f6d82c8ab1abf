import { i18n } from "@lingui/core";
import { Button, type ButtonProps } from "@mantine/core";
import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, Suspense, useState } from "react";
import { useCanCreate } from "../../api/currentUser";
import { useEntity } from "../../api/hooks";
import type { Fields } from "../../api/records";
import type { Entity } from "../../api/types";
import { Icon } from "../Icon";
import { lazy } from "../lazy";
import { hasOwnForm, newLabel } from "./newRecord";

export const QuickCreate = lazy(() => import("./QuickCreate").then((m) => ({ default: m.QuickCreate })));

// useQuickCreate returns a function that starts a new record, and the dialog to render. The record opens once it is
// saved, unless it has initial values: it was then added to the record that the user is working on.
export function useQuickCreate(): [(entity: Entity, prefill?: Fields) => void, ReactNode] {
  const navigate = useNavigate();
  const [form, setForm] = useState<{ entity: Entity; prefill?: Fields }>();
  const start = (entity: Entity, prefill?: Fields) =>
    hasOwnForm(entity.name)
      ? navigate({ to: "/$entity/new", params: { entity: entity.name }, search: prefill })
      : setForm({ entity, prefill });
  const dialog = form && (
    <Suspense>
      <QuickCreate
        {...form}
        draftKey={`${form.entity.name}/new`}
        onCreated={({ id }) =>
          form.prefill || navigate({ to: "/$entity/$id", params: { entity: form.entity.name, id } })
        }
        onClose={() => setForm(undefined)}
      />
    </Suspense>
  );
  return [start, dialog];
}

interface Props extends ButtonProps {
  entity: string;
  prefill?: Fields; // initial API values, with links as {id, title}
}

// NewButton creates a record. It is hidden from users who may not.
export function NewButton({ entity: name, prefill, children, ...props }: Props) {
  const entity = useEntity(name);
  const [start, dialog] = useQuickCreate();
  if (!useCanCreate()(name) || !entity) return null;
  return (
    <>
      <Button
        {...props}
        aria-label={children ? undefined : newLabel(entity)}
        leftSection={<Icon name="plus" size={14} />}
        onPointerEnter={QuickCreate.preload}
        onClick={() => start(entity, prefill)}
      >
        {children ?? i18n.t("New")}
      </Button>
      {dialog}
    </>
  );
}
