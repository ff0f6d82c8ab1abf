import { i18n } from "@lingui/core";
import { Alert, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api, Problem } from "../../api/client";
import type { Entity, RecordRef } from "../../api/types";
import type { Definition } from "../../api/workflows";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { FormDialog } from "../../ui/form/FormDialog";
import { InputLink } from "../../ui/InputLink";
import { RowsSkeleton } from "../../ui/Panel";
import { Canvas, Card } from "./Flow";
import { resultLabels, stepTypes } from "./labels";
import { cardOf } from "./steps";
import { StepSummary } from "./summaries";

interface Props {
  entity: Entity;
  definition: Definition;
  onClose: (problem: Problem | null) => void; // a problem to show on its card
}

// DryRun shows what a definition, saved or not, would do to a record.
export function DryRun({ entity, definition, onClose }: Props) {
  const [record, setRecord] = useState<RecordRef | null>(null);
  const run = useMutation({
    mutationFn: (id: string) =>
      api.post("/workflow-runs/dry-run", {
        body: { definition: { ...definition, name: definition.name || "unnamed" }, record: id },
      }),
    onError: (error) => error instanceof Problem && cardOf(error.item) && onClose(error),
  });
  const select = (next: RecordRef | null) => {
    setRecord(next);
    if (next) run.mutate(next.id);
    else run.reset();
  };
  return (
    <FormDialog title={i18n.t("Dry run")} onClose={() => onClose(null)}>
      <Stack>
        <Text size="sm">
          {i18n.t(
            "Select a record to see what the workflow would do. Nothing is changed or sent, and approvals count as granted.",
          )}
        </Text>
        <InputLink label={entity.label} name="record" target={entity.name} value={record} onChange={select} autoFocus />
        <ErrorAlert error={run.error} />
        {run.isPending && <RowsSkeleton />}
        {run.data?.matches === false && (
          <Alert color="orange">
            {i18n.t("The workflow would not start, because this record does not match the trigger.")}
          </Alert>
        )}
        {run.data && run.data.steps.length > 0 && (
          <Canvas>
            {run.data.steps.map(({ path, step, result, error }) => (
              <Card key={path} {...stepTypes()[step.type]} error={error}>
                <StepSummary entity={entity} step={step} />
                <span>{step.body}</span>
                {result && <b>{resultLabels()[result]}</b>}
              </Card>
            ))}
          </Canvas>
        )}
      </Stack>
    </FormDialog>
  );
}
