import { i18n } from "@lingui/core";
import { Select } from "@mantine/core";
import { useSchema } from "../../api/hooks";
import { useInstalledPlugins } from "../../api/plugins";
import { useWebhooks } from "../../api/queue";
import type { Entity } from "../../api/types";
import type { Step } from "../../api/workflows";
import { including, toChoice, useEntityChoices, useReadableFields, useStepTarget } from "./choices";
import { EmailForm } from "./EmailForm";
import { ConditionInput, DurationInput, RecipientsInput, TemplateInput } from "./inputs";
import { initialValues, ValuesInput } from "./ValuesInput";

interface Props {
  entity: Entity;
  step: Step;
  onChange: (change: Partial<Step>) => void;
}

// StepForm holds the inputs for a step's type.
export function StepForm(props: Props) {
  const { entity, step, onChange } = props;
  const recipients = { entity, value: step.to, onChange: (to: string[]) => onChange({ to }) };
  const message = (
    <>
      <TemplateInput
        entity={entity}
        label={i18n.t("Subject")}
        value={step.subject}
        onChange={(subject) => onChange({ subject })}
      />
      <TemplateInput
        entity={entity}
        label={i18n.t("Message")}
        rows={4}
        value={step.body}
        onChange={(body) => onChange({ body })}
      />
    </>
  );
  switch (step.type) {
    case "update":
      return <UpdateForm {...props} />;
    case "create":
      return <CreateForm {...props} />;
    case "assign":
      return (
        <RecipientsInput
          {...recipients}
          label={i18n.t("New owner")}
          description={i18n.t("Several users, or the users of a role, take turns (round-robin).")}
        />
      );
    case "email":
      return (
        <>
          <RecipientsInput {...recipients} label={i18n.t("Recipients")} isEmail />
          <EmailForm {...props}>{message}</EmailForm>
        </>
      );
    case "notify":
      return (
        <>
          <RecipientsInput {...recipients} label={i18n.t("Recipients")} />
          {message}
        </>
      );
    case "approval":
      return (
        <>
          <RecipientsInput
            {...recipients}
            label={i18n.t("Approvers")}
            description={i18n.t("Each approver gets a task. The first decision counts.")}
          />
          {message}
          <DurationInput
            label={i18n.t("Reject after")}
            value={step.duration ?? "30d"}
            onChange={(duration) => onChange({ duration })}
          />
        </>
      );
    case "wait":
      return (
        <DurationInput
          label={i18n.t("Duration")}
          value={step.duration}
          onChange={(duration) => onChange({ duration })}
        />
      );
    case "branch":
      return (
        <ConditionInput
          entity={entity}
          label={i18n.t("Does the record match?")}
          value={step.condition}
          onChange={(condition) => onChange({ condition })}
        />
      );
    case "webhook":
      return <WebhookForm {...props} />;
    case "plugin":
      return <PluginForm {...props} />;
  }
}

function UpdateForm({ entity, step, onChange }: Props) {
  const links = useReadableFields(entity).filter((f) => f.kind === "link");
  const target = useStepTarget(entity, step);
  const current = step.link ?? "id";
  return (
    <>
      <Select
        label={i18n.t("Record to update")}
        data={including([{ value: "id", label: i18n.t("This record") }, ...links.map(toChoice)], step.link)}
        value={current}
        onChange={(link) => link && link !== current && onChange({ link: link === "id" ? undefined : link, set: {} })}
        allowDeselect={false}
        searchable
      />
      {target && (
        <ValuesInput source={entity} target={target} values={step.set} onChange={(set) => onChange({ set })} />
      )}
    </>
  );
}

function CreateForm({ entity, step, onChange }: Props) {
  const entities = useSchema().data?.entities;
  const target = entities?.find((e) => e.name === step.entity);
  const select = (name: string | null) => {
    const next = entities?.find((e) => e.name === name);
    if (next && next !== target) onChange({ entity: next.name, set: initialValues(entity, next) });
  };
  return (
    <>
      <Select
        label={i18n.t("Object")}
        data={useEntityChoices(step.entity)}
        value={step.entity ?? null}
        onChange={select}
        allowDeselect={false}
        searchable
        withAsterisk
      />
      {target && (
        <ValuesInput source={entity} target={target} values={step.set} onChange={(set) => onChange({ set })} />
      )}
    </>
  );
}

function WebhookForm({ step, onChange }: Props) {
  const { data = [], error } = useWebhooks();
  return (
    <Select
      label={i18n.t("Webhook")}
      data={including([], ...data.map((webhook) => webhook.name), step.webhook)}
      value={step.webhook ?? null}
      onChange={(webhook) => webhook && onChange({ webhook })}
      nothingFoundMessage={i18n.t("Add a webhook in Settings first.")}
      error={error?.message}
      allowDeselect={false}
      withAsterisk
    />
  );
}

function PluginForm({ entity, step, onChange }: Props) {
  const { data, error } = useInstalledPlugins(0);
  const choices = (data ?? []).flatMap(({ name, actions }) =>
    actions
      .filter((a) => a.entity === entity.name)
      .map((a) => ({ value: `${name}/${a.name}`, label: `${name}: ${a.label}` })),
  );
  const current = step.plugin && `${step.plugin}/${step.action}`;
  return (
    <Select
      label={i18n.t("Action")}
      data={including(choices, current)}
      value={current ?? null}
      onChange={(value) => {
        const [plugin, action] = value?.split("/") ?? [];
        onChange({ plugin, action });
      }}
      nothingFoundMessage={i18n.t("No plug-in has an action for this object.")}
      error={error?.message}
      withAsterisk
    />
  );
}
