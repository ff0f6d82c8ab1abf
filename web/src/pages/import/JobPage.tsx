import { i18n } from "@lingui/core";
import { Alert, Anchor, Group, Skeleton, Stack, Text, Title } from "@mantine/core";
import { Link, useParams } from "@tanstack/react-router";
import { useState } from "react";
import { useSchema } from "../../api/hooks";
import { isActive, type Job, useJob } from "../../api/imports";
import type { Schema } from "../../api/types";
import { Check } from "./Check";
import { Columns } from "./Columns";
import { Going } from "./Going";
import { Result } from "./Result";
import { draftOf, fresh, keepDraft, type Setup } from "./setup";

// JobPage leads a file through its steps: what its columns are, what would come of it, and what has.
export function JobPage() {
  const { id = "" } = useParams({ strict: false });
  const job = useJob(id);
  const schema = useSchema();
  if (job.data && schema.data) return <Steps key={job.data.id} job={job.data} schema={schema.data} />;
  if (!job.error) return <Skeleton height={300} aria-label={i18n.t("Loading")} />;
  return (
    <Alert color="red" title={i18n.t("This cannot be shown")}>
      <Text size="sm">{job.error.message}</Text>
      <Anchor renderRoot={(props) => <Link to="/import" {...props} />}>{i18n.t("All imports")}</Anchor>
    </Alert>
  );
}

function Steps({ job, schema }: { job: Job; schema: Schema }) {
  const [draft, setDraft] = useState(() => draftOf(job.id) ?? { entity: job.spec?.entity ?? "", setup: fresh });
  const [back, setBack] = useState(false); // to the columns
  const change = (entity: string, setup: Setup) => {
    setDraft({ entity, setup });
    keepDraft(job.id, entity, setup);
  };
  const looked = job.dry_run && job.state !== "uploaded";
  const step = job.state === "uploaded" || (looked && back && !isActive(job)) ? 0 : looked ? 1 : 2;
  const entity = schema.entities.find((e) => e.name === (step === 0 ? draft.entity : job.spec?.entity));
  const common = { job, schema, entity, setup: draft.setup, onChange: change };
  const names = [i18n.t("Columns"), i18n.t("Check"), i18n.t("Import")];
  return (
    <Stack>
      <div>
        <Anchor size="sm" renderRoot={(props) => <Link to="/import" {...props} />}>
          {i18n.t("All imports")}
        </Anchor>
        <Title order={1}>{i18n.t("Import of {name}", { name: job.file?.name })}</Title>
        <Group component="ol" gap="lg" p={0} m={0} style={{ listStyle: "none" }}>
          {names.map((name, i) => (
            <Text
              component="li"
              key={name}
              size="sm"
              fw={i === step ? 700 : 400}
              aria-current={i === step ? "step" : undefined}
            >
              {i + 1}. {name}
            </Text>
          ))}
        </Group>
      </div>
      {step === 0 ? (
        <Columns {...common} onChecked={() => setBack(false)} />
      ) : isActive(job) ? (
        <Going job={job} />
      ) : step === 1 && entity ? (
        <Check {...common} entity={entity} onBack={() => setBack(true)} />
      ) : (
        <Result job={job} entity={entity} setup={draft.setup} />
      )}
    </Stack>
  );
}
