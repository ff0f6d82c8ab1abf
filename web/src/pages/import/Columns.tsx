import { i18n } from "@lingui/core";
import { Alert, Button, Group, Select, Skeleton, Stack, Text, Title } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { type Finding, type Job, start, usePreview, useSurvey } from "../../api/imports";
import type { Entity, Schema } from "../../api/types";
import { pluralOf } from "../../ui/labels";
import { ColumnTable } from "./ColumnTable";
import { Further } from "./Further";
import { Preview } from "./Preview";
import { fresh, habitOf, lacking, plain, type Setup, specOf, twice } from "./setup";

interface Props {
  job: Job;
  schema: Schema;
  entity?: Entity;
  setup: Setup;
  onChange: (entity: string, setup: Setup) => void;
  onChecked: () => void;
}

// Columns asks what the file holds and where each column goes, and shows what would come of it.
export function Columns({ job, schema, entity, setup, onChange, onChecked }: Props) {
  const survey = useSurvey(job.id, entity?.name ?? "", setup.encoding, entity !== undefined);
  const possible = schema.entities
    .filter((e) => !e.system)
    .map((e) => ({ value: e.name, label: pluralOf(e) }))
    .sort((a, b) => new Intl.Collator(i18n.locale).compare(a.label, b.label));
  return (
    <Stack>
      <Select
        label={i18n.t("What does the file hold?")}
        maw={320}
        data={possible}
        value={entity?.name ?? null}
        searchable
        allowDeselect={false}
        onChange={(name) => name && name !== entity?.name && onChange(name, fresh)}
      />
      {survey.error && (
        <Alert color="red" title={i18n.t("The file cannot be read as that")}>
          {plain(survey.error.message)}
        </Alert>
      )}
      {survey.isFetching && (
        <>
          <Text role="status">{i18n.t("The node reads the file…")}</Text>
          <Skeleton height={200} />
        </>
      )}
      {entity && survey.data && !survey.isFetching && (
        <Goes
          key={entity.name}
          {...{ job, schema, entity, setup, onChecked }}
          survey={survey.data}
          onChange={(to) => onChange(entity.name, to)}
        />
      )}
    </Stack>
  );
}

interface GoesProps {
  job: Job;
  schema: Schema;
  entity: Entity;
  setup: Setup;
  survey: Finding;
  onChange: (setup: Setup) => void;
  onChecked: () => void;
}

function Goes({ job, schema, entity, setup, survey, onChange, onChecked }: GoesProps) {
  const [habit, setHabit] = useState(false);
  // biome-ignore lint/correctness/useExhaustiveDependencies: once, before anything is said of the file
  useEffect(() => {
    const before = JSON.stringify(setup) === JSON.stringify(fresh) && habitOf(entity.name, survey.columns);
    if (!before) return;
    setHabit(true);
    onChange(before);
  }, []);
  const doubled = twice(setup, survey.columns);
  const spec = specOf(entity, setup, survey);
  const [asked] = useDebouncedValue(JSON.stringify(spec), 250);
  const preview = usePreview(job.id, JSON.parse(asked), doubled.length === 0);
  const check = useMutation({ mutationFn: () => start(job.id, spec, true), onSuccess: onChecked });
  const columns = preview.data?.found.columns ?? survey.columns;
  const lacks = lacking(entity, setup, columns);
  const wrong = doubled.length > 0 || preview.error;
  return (
    <>
      <Text>
        {i18n.t("{rows, plural, one {# row} other {# rows}}", { rows: survey.rows })}
        {survey.program && ` · ${i18n.t("written by {program}", { program: survey.program })}`}
        {survey.left_out?.map((o) => ` · ${i18n.t("left out: {n} {what}", { n: o.count, what: o.what })}`)}
      </Text>
      {habit && (
        <Alert color="blue" title={i18n.t("Filled in as for the last file with these columns")}>
          <Button
            size="xs"
            variant="default"
            onClick={() => {
              setHabit(false);
              onChange(fresh);
            }}
          >
            {i18n.t("Begin afresh")}
          </Button>
        </Alert>
      )}
      <ColumnTable
        {...{ schema, entity, setup, doubled, onChange }}
        columns={columns}
        rows={preview.data?.items ?? []}
      />
      <Further {...{ schema, entity, setup, onChange }} found={{ ...survey, columns, key: preview.data?.found.key }} />
      {lacks.length > 0 && setup.mode !== "update" && (
        <Alert color="orange">
          {i18n.t("New records need this, too: {fields}. Choose a column for it, or give all rows the same.", {
            fields: lacks.map((f) => f.label).join(", "),
          })}
        </Alert>
      )}
      <Title order={2}>{i18n.t("The first rows, as they would be")}</Title>
      {doubled.length > 0 ? (
        <Alert color="orange">{i18n.t("Two columns go to the same field. Leave one of them out.")}</Alert>
      ) : preview.error ? (
        <Alert color="red">{plain(preview.error.message)}</Alert>
      ) : preview.data ? (
        <Preview entity={entity} rows={preview.data.items} />
      ) : (
        <Skeleton height={200} />
      )}
      {check.error && <Alert color="red">{plain(check.error.message)}</Alert>}
      <Group>
        <Button disabled={Boolean(wrong)} loading={check.isPending} onClick={() => check.mutate()}>
          {i18n.t("Check all rows")}
        </Button>
        <Text size="sm">{i18n.t("This changes nothing yet.")}</Text>
      </Group>
    </>
  );
}
