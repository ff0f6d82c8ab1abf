import { i18n } from "@lingui/core";
import { UnstyledButton } from "@mantine/core";
import { Fragment, type ReactNode } from "react";
import type { Entity } from "../../api/types";
import type { Definition, Step } from "../../api/workflows";
import { IconTile } from "../../ui/Avatar";
import type { IconName } from "../../ui/Icon";
import { Tag } from "../../ui/Tag";
import { triggerLabels } from "./choices";
import css from "./flow.module.css";
import { resultLabels, stepTypes } from "./labels";
import { hasLanes, lanes } from "./steps";
import { StepSummary, TriggerSummary } from "./summaries";

interface CardControls {
  id?: string;
  error?: string;
  menu?: ReactNode;
  onOpen?: () => void;
}

// Controls make a flow editable. A path is that of a step, or "trigger".
export interface Controls {
  card: (path: string) => CardControls;
  gap: (path: string) => ReactNode; // shown in front of the step at path, and at the end of each lane
}

// Flow draws a workflow as cards from top to bottom.
export function Flow({
  entity,
  definition,
  controls,
}: {
  entity: Entity;
  definition: Definition;
  controls?: Controls;
}) {
  return (
    <Canvas>
      <Card
        icon="workflow"
        color="cyan"
        label={triggerLabels()[definition.trigger.type]}
        {...controls?.card("trigger")}
      >
        <TriggerSummary entity={entity} trigger={definition.trigger} />
      </Card>
      <Steps entity={entity} steps={definition.steps} prefix="" controls={controls} />
      <Label>{i18n.t("End")}</Label>
    </Canvas>
  );
}

export const Canvas = ({ children }: { children: ReactNode }) => (
  <div className={css.canvas}>
    <div className={css.column}>{children}</div>
  </div>
);

const Label = (props: { color?: string; children: ReactNode }) => (
  <div className={css.label}>
    <Tag {...props} />
  </div>
);

function Steps({ steps, prefix, ...shared }: { entity: Entity; steps: Step[]; prefix: string; controls?: Controls }) {
  const { entity, controls } = shared;
  return (
    <>
      {steps.map((step, i) => {
        const path = `${prefix}${i + 1}`;
        const results = step.type === "approval" ? ["approved", "rejected"] : ["true", "false"];
        const labels = results.map((result) => resultLabels()[result]);
        return (
          <Fragment key={path}>
            {controls?.gap(path)}
            <Card {...stepTypes()[step.type]} {...controls?.card(path)}>
              <StepSummary entity={entity} step={step} />
            </Card>
            {hasLanes(step) && (
              <div className={css.lanes}>
                {lanes.map((lane, n) => (
                  // biome-ignore lint/a11y/useSemanticElements: a lane is not part of a form
                  <div key={lane} className={css.column} role="group" aria-label={labels[n]}>
                    <Label color={lane === "then" ? "green" : "orange"}>{labels[n]}</Label>
                    <Steps {...shared} steps={step[lane] ?? []} prefix={`${path}.${lane}.`} />
                    <Label>{results[n] === "rejected" ? i18n.t("End") : i18n.t("Continue")}</Label>
                  </div>
                ))}
              </div>
            )}
          </Fragment>
        );
      })}
      {controls?.gap(`${prefix}${steps.length + 1}`)}
    </>
  );
}

interface CardProps extends CardControls {
  label: string;
  icon: IconName;
  color: string;
  children: ReactNode;
}

export function Card({ id, label, icon, color, error, menu, onOpen, children }: CardProps) {
  const content = (
    <>
      <IconTile name={icon} color={color} />
      <span className={css.lines}>
        <strong>{label}</strong>
        {children}
        {error && <span role="alert">{error}</span>}
      </span>
    </>
  );
  return (
    <article className={css.card} aria-label={label} data-invalid={error ? true : undefined}>
      {onOpen ? (
        <UnstyledButton id={id} className={css.content} onClick={onOpen}>
          {content}
        </UnstyledButton>
      ) : (
        <div className={css.content}>{content}</div>
      )}
      {menu}
    </article>
  );
}
