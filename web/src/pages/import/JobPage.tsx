import { i18n } from "@lingui/core";
import { Group, Skeleton, Stack, Text } from "@mantine/core";
import { useParams } from "@tanstack/react-router";
import { useState } from "react";
import { useSchema } from "../../api/hooks";
import { isActive, type Job, useJob } from "../../api/imports";
import type { Schema } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { AnchorLink } from "../../ui/links";
import { PageHeader } from "../../ui/Panel";
import { ImportResult } from "./ImportResult";
import { JobProgress } from "./JobProgress";
import { MappingStep } from "./MappingStep";
import { PlanStep } from "./PlanStep";
import { emptySettings, type ImportSettings, loadDraft, saveDraft } from "./settings";
import { ValidationStep } from "./ValidationStep";

// JobPage guides an import through its steps: mapping, validation and result, or plan and result for an archive.
export function JobPage() {
  const { id } = useParams({ from: "/import/$id" });
  const job = useJob(id);
  const schema = useSchema();
  if (job.data && schema.data) return <ImportWizard key={job.data.id} job={job.data} schema={schema.data} />;
  if (!job.error) return <Skeleton height={300} aria-label={i18n.t("Loading")} />;
  return (
    <ErrorAlert error={job.error} title={i18n.t("Could not load the import")}>
      <AnchorLink to="/import">{i18n.t("All imports")}</AnchorLink>
    </ErrorAlert>
  );
}

function ImportWizard({ job, schema }: { job: Job; schema: Schema }) {
  const [draft, setDraft] = useState(
    () => loadDraft(job.id) ?? { entity: job.spec?.entity ?? "", setup: emptySettings },
  );
  const [returnedToMapping, setReturnedToMapping] = useState(false); // the user went back to the mapping step
  const updateDraft = (entity: string, setup: ImportSettings) => {
    setDraft({ entity, setup });
    saveDraft(job.id, entity, setup);
  };
  const dryRunStarted = job.dry_run && job.state !== "uploaded";
  const step =
    job.state === "uploaded" || (dryRunStarted && returnedToMapping && !isActive(job)) ? 0 : dryRunStarted ? 1 : 2;
  const entity = schema.entities.find((e) => e.name === (step === 0 ? draft.entity : job.spec?.entity));
  const stepProps = { job, schema, entity, setup: draft.setup, onChange: updateDraft };
  const isArchive = job.file?.archive;
  const preparation = isArchive ? [i18n.t("Plan")] : [i18n.t("Column mapping"), i18n.t("Validation")];
  const stepLabels = [...preparation, i18n.t("Import")];
  const currentLabel = Math.min(step, preparation.length);
  return (
    <Stack>
      <div>
        <AnchorLink size="sm" to="/import">
          {i18n.t("All imports")}
        </AnchorLink>
        <PageHeader title={i18n.t("Import {name}", { name: job.file?.name })} />
        <Group component="ol" gap="lg" p={0} m={0} style={{ listStyle: "none" }}>
          {stepLabels.map((name, i) => (
            <Text
              component="li"
              key={name}
              size="sm"
              fw={i === currentLabel ? 700 : 400}
              aria-current={i === currentLabel ? "step" : undefined}
            >
              {i + 1}. {name}
            </Text>
          ))}
        </Group>
      </div>
      {step === 0 && isArchive ? (
        <PlanStep job={job} />
      ) : step === 0 ? (
        <MappingStep {...stepProps} onChecked={() => setReturnedToMapping(false)} />
      ) : isActive(job) ? (
        <JobProgress job={job} />
      ) : step === 1 && entity ? (
        <ValidationStep {...stepProps} entity={entity} onBack={() => setReturnedToMapping(true)} />
      ) : (
        <ImportResult job={job} entity={entity} setup={draft.setup} />
      )}
    </Stack>
  );
}
