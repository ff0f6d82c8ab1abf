import { i18n } from "@lingui/core";
import { ActionIcon, Button, Menu, Stack } from "@mantine/core";
import { useHotkeys } from "@mantine/hooks";
import { Suspense, useEffect, useState } from "react";
import type { Problem } from "../../api/client";
import { useEntity } from "../../api/hooks";
import type { Entity } from "../../api/types";
import type { Definition, Step } from "../../api/workflows";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { FormDialog } from "../../ui/form/FormDialog";
import { Icon } from "../../ui/Icon";
import { lazy } from "../../ui/lazy";
import { MoreMenu } from "../../ui/MoreMenu";
import { type Controls, Flow } from "./Flow";
import { stepTypes } from "./labels";
import { describeProblem } from "./problem";
import { canMove, cardOf, moveStep, pathTo, spliceAt, stepAt } from "./steps";
import { TriggerForm } from "./TriggerForm";

const StepForm = lazy(() => import("./StepForm").then((m) => ({ default: m.StepForm })));

interface Props {
  entity: Entity;
  definition: Definition;
  problem?: Problem;
  onChange: (change: Partial<Definition>) => void;
}

const cardId = (path: string) => `card-${path}`;

// focusCard waits for the render, because the card may be new or have moved.
const focusCard = (path = "") =>
  requestAnimationFrame(() =>
    (document.getElementById(cardId(path)) ?? document.getElementById(cardId("trigger")))?.focus(),
  );

const sibling = (path: string, by: number) => path.replace(/\d+$/, (n) => `${Number(n) + by}`);

// FlowEditor adds, moves and removes steps, and edits one card at a time in a dialog.
export function FlowEditor({ entity, definition, problem, onChange }: Props) {
  const { steps } = definition;
  const [open, setOpen] = useState("");
  const [moving, setMoving] = useState<Step>();
  const movingFrom = moving && pathTo(steps, moving);
  const invalid = cardOf(problem?.item ?? "");
  const invalidStep = stepAt(steps, invalid);
  const target = useEntity(invalidStep?.entity ?? entity.name);
  const error = problem && describeProblem(problem, invalidStep, target);
  useEffect(() => {
    if (invalid) focusCard(invalid);
  }, [invalid]);
  useHotkeys([["Escape", () => setMoving(undefined)]]);

  const add = (path: string, type: Step["type"]) => {
    onChange({ steps: spliceAt(steps, path, 0, type === "wait" ? { type, duration: "1d" } : { type }) });
    setOpen(path);
  };
  const move = (from: string, to: string) => {
    const next = moveStep(steps, from, to);
    onChange({ steps: next });
    setMoving(undefined);
    focusCard(pathTo(next, stepAt(steps, from) as Step));
  };
  const remove = (path: string) => {
    onChange({ steps: spliceAt(steps, path, 1) });
    focusCard(sibling(path, -1));
  };
  const close = () => {
    setOpen("");
    focusCard(open);
  };
  const menuFor = (path: string, step?: Step) => {
    if (!step)
      return (
        <ActionIcon variant="subtle" color="gray" aria-label={i18n.t("Edit")} onClick={() => setOpen(path)}>
          <Icon name="edit" />
        </ActionIcon>
      );
    if (path === movingFrom)
      return (
        <Button size="compact-sm" variant="default" autoFocus onClick={() => setMoving(undefined)}>
          {i18n.t("Cancel")}
        </Button>
      );
    return (
      <MoreMenu name={stepTypes()[step.type].label}>
        <Menu.Item onClick={() => setOpen(path)}>{i18n.t("Edit")}</Menu.Item>
        <Menu.Item disabled={!stepAt(steps, sibling(path, -1))} onClick={() => move(path, sibling(path, -1))}>
          {i18n.t("Move up")}
        </Menu.Item>
        <Menu.Item disabled={!stepAt(steps, sibling(path, 1))} onClick={() => move(path, sibling(path, 2))}>
          {i18n.t("Move down")}
        </Menu.Item>
        <Menu.Item onClick={() => setMoving(step)}>{i18n.t("Move elsewhere")}</Menu.Item>
        <Menu.Item onClick={() => remove(path)}>
          {step.then?.length || step.else?.length ? i18n.t("Remove with its steps") : i18n.t("Remove")}
        </Menu.Item>
      </MoreMenu>
    );
  };
  const controls: Controls = {
    card: (path) => ({
      id: cardId(path),
      error: path === invalid ? error : undefined,
      menu: menuFor(path, stepAt(steps, path)),
      onOpen: () => setOpen(path),
    }),
    gap: (path) =>
      movingFrom ? (
        canMove(movingFrom, path) && (
          <Button size="compact-sm" variant="default" onClick={() => move(movingFrom, path)}>
            {i18n.t("Move here")}
          </Button>
        )
      ) : (
        <AddStep isLast={!stepAt(steps, path)} onAdd={(type) => add(path, type)} />
      ),
  };
  const step = stepAt(steps, open);
  return (
    <>
      <Flow entity={entity} definition={definition} controls={controls} />
      {open && (
        <Suspense>
          <FormDialog width={700} title={step ? stepTypes()[step.type].label : i18n.t("Trigger")} onClose={close}>
            <Stack>
              {step ? (
                <StepForm
                  entity={entity}
                  step={step}
                  onChange={(change) => onChange({ steps: spliceAt(steps, open, 1, { ...step, ...change }) })}
                />
              ) : (
                <TriggerForm entity={entity} trigger={definition.trigger} onChange={onChange} />
              )}
              {open === invalid && <ErrorAlert error={error} />}
              <Button ms="auto" onClick={close}>
                {i18n.t("Done")}
              </Button>
            </Stack>
          </FormDialog>
        </Suspense>
      )}
    </>
  );
}

const AddStep = ({ isLast, onAdd }: { isLast: boolean; onAdd: (type: Step["type"]) => void }) => (
  <Menu shadow="md">
    <Menu.Target>
      {isLast ? (
        <Button size="xs" radius="xl" variant="default" leftSection={<Icon name="plus" />}>
          {i18n.t("Add step")}
        </Button>
      ) : (
        <ActionIcon size={24} radius="xl" variant="default" aria-label={i18n.t("Insert step")}>
          <Icon name="plus" size={14} />
        </ActionIcon>
      )}
    </Menu.Target>
    <Menu.Dropdown>
      {Object.entries(stepTypes()).map(([type, { label, icon }]) => (
        <Menu.Item key={type} leftSection={<Icon name={icon} />} onClick={() => onAdd(type as Step["type"])}>
          {label}
        </Menu.Item>
      ))}
    </Menu.Dropdown>
  </Menu>
);
