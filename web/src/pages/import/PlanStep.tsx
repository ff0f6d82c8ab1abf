import { i18n } from "@lingui/core";
import { Button, Group, Skeleton, Stack, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { Problem } from "../../api/client";
import { type ImportPlan, type Job, startJob, useImportPlan } from "../../api/imports";
import { browserTimeZone } from "../../api/timeZone";
import { useDraft } from "../../ui/draft";
import { ErrorAlert } from "../../ui/ErrorAlert";
import classes from "./import.module.css";
import { sourceName } from "./labels";
import { OmittedFiles, PlannedFiles, PlannedSettings, PlanWarnings } from "./PlanDetails";
import { PlanQuestions } from "./PlanQuestions";
import { importText } from "./settings";

// PlanStep shows what importing an archive will do, asks its questions, and starts the import.
export function PlanStep({ job }: { job: Job }) {
  const draft = useDraft(`import/${job.id}/${job.file?.sha256}`);
  const answers = draft.typed as Record<string, string>;
  const [plannedAnswers] = useDebouncedValue(answers, 500);
  const spec = {
    answers: Object.entries(plannedAnswers).flatMap(([id, text]) => (text.trim() ? [`${id}=${text.trim()}`] : [])),
    default_zone: browserTimeZone(),
  };
  const planning = useImportPlan(job.id, spec);
  // The last plan stays on the page when the server refuses an answer, so that the user can correct it.
  const [plan, setPlan] = useState<ImportPlan>();
  if (planning.data && planning.data !== plan) setPlan(planning.data);
  const start = useMutation({ mutationFn: () => startJob(job.id, spec, false), onSuccess: () => draft.drop() });

  const isUpdating = answers !== plannedAnswers || planning.isFetching;
  const unanswered = plan?.questions?.filter((q) => !q.answer).length ?? 0;
  const canStart = !isUpdating && planning.isSuccess && unanswered === 0 && plan?.files.some((f) => f.entity);
  const error = planning.error ?? start.error;
  // One answer can make another obsolete, whose question is then no longer on the page.
  const refusedId = error instanceof Problem && error.item in answers ? error.item : undefined;
  let status = i18n.t("The import sends no email and starts no workflows.");
  if (unanswered > 0) status = i18n.t("Questions without an answer: {n}", { n: unanswered });
  if (isUpdating) status = i18n.t("Analyzing the files…");
  return (
    <Stack maw={1100}>
      {!plan && !error && <Skeleton height={200} />}
      {plan && (
        <>
          {plan.source_system && (
            <Text>{i18n.t("This export is from {source}.", { source: sourceName(plan.source_system) })}</Text>
          )}
          <PlanWarnings plan={plan} />
          <PlanQuestions
            questions={plan.questions ?? []}
            answers={answers}
            onAnswer={(id, answer) => {
              start.reset();
              draft.put({ etag: "", typed: { ...answers, [id]: answer }, before: {} });
            }}
          />
          <PlannedFiles plan={plan} />
          <PlannedSettings plan={plan} />
          <OmittedFiles plan={plan} />
        </>
      )}
      <Stack gap="xs" className={classes.startBar}>
        {error && (
          <ErrorAlert error={[refusedId?.replace(/^\w+:/, ""), importText(error.message)].filter(Boolean).join(": ")} />
        )}
        <Group gap="xs">
          <Button disabled={!canStart} loading={start.isPending} onClick={() => start.mutate()}>
            {i18n.t("Start import")}
          </Button>
          {refusedId && (
            <Button variant="default" onClick={() => draft.drop(refusedId)}>
              {i18n.t("Remove this answer")}
            </Button>
          )}
          {Object.keys(answers).length > 0 && (
            <Button variant="default" onClick={() => draft.drop()}>
              {i18n.t("Reset answers")}
            </Button>
          )}
          <Text size="sm" role="status">
            {status}
          </Text>
        </Group>
      </Stack>
    </Stack>
  );
}
