import { i18n } from "@lingui/core";
import { Button, Chip, Group, Stack, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { useCanCreate } from "../../api/currentUser";
import type { Fields } from "../../api/records";
import type { Entity, Field, Item } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { FormDialog } from "../../ui/form/FormDialog";
import { optionsOf } from "../../ui/inputValue";
import { choiceLabel, fieldsNamed } from "../../ui/labels";
import { ButtonLink } from "../../ui/links";
import { notifySaveError } from "../../ui/notifySaveError";
import { StepBar } from "../../ui/StepBar";
import { closingValues, inGroup } from "../../ui/stages";
import { useChildren } from "./document";

interface Props {
  entity: Entity;
  field: Field; // the stage
  deal: Item;
  onChange: (fields: Fields) => Promise<void>;
}

// useStageChange returns the stages of an opportunity, those that it can move to, and the mutation that moves it.
function useStageChange({ field, deal, onChange }: Props) {
  const own = inGroup(field, deal);
  const stages = (own.settings ?? []).map((s) => ({ value: s.name, result: s.result }));
  return {
    stages,
    allowed: field.read_only ? [] : optionsOf(own, deal.stage).map((o) => o.value),
    result: stages.find((s) => s.value === deal.stage)?.result ?? "open",
    change: useMutation({ mutationFn: onChange, onError: notifySaveError }),
  };
}

// StageBar shows where an opportunity is in its pipeline. Clicking a stage moves it there.
export function StageBar(props: Props) {
  const { field, deal } = props;
  const { stages, allowed, result, change } = useStageChange(props);
  const open = stages.filter((s) => s.result === "open");
  const position = result === "won" ? open.length : open.findIndex((s) => s.value === deal.stage);
  return (
    <StepBar
      label={field.label}
      steps={open.map(({ value }, i) => ({
        label: choiceLabel(field, value),
        state: i < position ? "done" : "open",
        current: i === position,
        onClick:
          result === "open" && allowed.includes(value)
            ? () => value !== deal.stage && change.mutate({ stage: value })
            : undefined,
      }))}
    />
  );
}

// DealActions closes, reopens or quotes an opportunity.
export function DealActions(props: Props) {
  const { entity, deal } = props;
  const { stages, allowed, result, change } = useStageChange(props);
  const [losing, setLosing] = useState(false);
  const canQuote = useCanCreate()("quote");
  const lastChange = useChildren("stage_change", "opportunity", deal.id, result !== "open")
    .data?.toSorted((a, b) => String(a.created_at).localeCompare(String(b.created_at)))
    .at(-1);
  const [won, lost, firstOpen] = ["won", "lost", "open"].map(
    (r) => stages.find((s) => s.result === r && allowed.includes(s.value))?.value,
  );
  const reopened =
    stages.find((s) => s.result === "open" && s.value === lastChange?.from_stage && allowed.includes(s.value))?.value ??
    firstOpen;
  const [reasonField] = fieldsNamed(entity, ["lost_reason"]);
  const close = (stage: string, more?: Fields) =>
    change.mutate(
      { stage, ...closingValues(entity, stages.find((s) => s.value === stage)?.result), ...more },
      { onSuccess: () => setLosing(false) },
    );
  return (
    <>
      {result === "open" && won && (
        <Button disabled={change.isPending} onClick={() => close(won)}>
          {i18n.t("Mark as won")}
        </Button>
      )}
      {result === "open" && lost && (
        <Button
          variant="default"
          disabled={change.isPending}
          onClick={() => (reasonField ? setLosing(true) : close(lost))}
        >
          {i18n.t("Mark as lost…")}
        </Button>
      )}
      {result !== "open" && reopened && (
        <Button
          variant="default"
          onClick={() => change.mutate({ stage: reopened, ...(reasonField && { lost_reason: null }) })}
        >
          {i18n.t("Reopen")}
        </Button>
      )}
      {result !== "lost" && canQuote && (
        <ButtonLink
          variant={result === "won" ? "filled" : "default"}
          to="/quote/new"
          search={{ account: deal.account, contact: deal.contact, opportunity: { id: deal.id, title: deal.name } }}
        >
          {i18n.t("Create quote")}
        </ButtonLink>
      )}
      {losing && lost && reasonField && (
        <FormDialog title={i18n.t("Mark as lost")} onClose={() => setLosing(false)}>
          <LossForm
            id={deal.id}
            field={reasonField}
            saving={change.isPending}
            onSubmit={(reason) => close(lost, { lost_reason: reason })}
          />
        </FormDialog>
      )}
    </>
  );
}

function LossForm(props: { id: string; field: Field; saving: boolean; onSubmit: (reason: string) => void }) {
  const draft = useDraft(`opportunity/${props.id}/loss`);
  const reason = String(draft.typed[props.field.name] ?? "");
  const commonReasons = [
    i18n.t("Price"),
    i18n.t("Chose a competitor"),
    i18n.t("No budget"),
    i18n.t("Timing"),
    i18n.t("No response"),
  ];
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        props.onSubmit(reason.trim());
      }}
    >
      <Stack gap="sm" align="start">
        <TextInput
          w="100%"
          required
          pattern=".*\S.*"
          data-autofocus
          label={props.field.label}
          value={reason}
          onChange={(e) => draft.type(props.field, e.currentTarget.value)}
        />
        <Group gap="xs">
          {commonReasons.map((text) => (
            <Chip key={text} size="sm" checked={text === reason} onChange={() => draft.type(props.field, text)}>
              {text}
            </Chip>
          ))}
        </Group>
        <Button type="submit" loading={props.saving}>
          {i18n.t("Mark as lost")}
        </Button>
      </Stack>
    </form>
  );
}
