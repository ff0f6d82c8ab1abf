import { i18n } from "@lingui/core";
import { Alert, Button, Group, Select, Skeleton, Stack, Text, Title } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { type FileProfile, type Job, startJob, useFileAnalysis, useImportPreview } from "../../api/imports";
import type { Entity, Schema } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { pluralOf } from "../../ui/labels";
import { ColumnTable } from "./ColumnTable";
import { TextFileOptions } from "./FormatOptions";
import { ImportOptions } from "./ImportOptions";
import { ImportPreview } from "./ImportPreview";
import { rowsText, sourceName } from "./labels";
import {
  duplicateColumns,
  emptySettings,
  findPreset,
  type ImportSettings,
  importText,
  toImportSpec,
  unmappedRequiredFields,
} from "./settings";

interface Props {
  job: Job;
  schema: Schema;
  entity?: Entity;
  setup: ImportSettings;
  onChange: (entity: string, setup: ImportSettings) => void;
  onChecked: () => void;
}

const commonEntities = ["account", "contact", "lead", "opportunity", "product"];

// MappingStep asks for the target entity and the column mapping, and previews the result.
export function MappingStep({ job, schema, entity, setup, onChange, onChecked }: Props) {
  const analysis = useFileAnalysis(job.id, entity?.name ?? "", setup.encoding, setup.delimiter, entity !== undefined);
  const maySuggest = (!entity || entity.name === "account") && schema.entities.some((e) => e.name === "contact");
  const asContacts = useImportPreview(job.id, { entity: "contact", ignore_unmapped: true }, maySuggest).data?.profile;
  const suggestContacts =
    maySuggest &&
    asContacts?.creates_links &&
    asContacts.columns.some((c) => c.paths?.some((p) => p.endsWith("last_name")));
  const entityOptions = schema.entities
    .filter((e) => !e.system)
    .map((e) => ({ value: e.name, label: pluralOf(e) }))
    .sort((a, b) => new Intl.Collator(i18n.locale).compare(a.label, b.label));
  return (
    <Stack>
      <Group align="flex-end">
        <Select
          label={i18n.t("Object to import")}
          w={320}
          maw="100%"
          data={entityOptions}
          value={entity?.name ?? null}
          searchable
          allowDeselect={false}
          onChange={(name) => name && name !== entity?.name && onChange(name, emptySettings)}
        />
        {entity && !job.file?.name.toLowerCase().endsWith(".xlsx") && (
          <TextFileOptions setup={setup} onChange={(to) => onChange(entity.name, to)} />
        )}
      </Group>
      {!entity && (
        <Group gap="xs">
          {entityOptions
            .filter(({ value }) => commonEntities.includes(value))
            .map(({ value, label }) => (
              <Button
                key={value}
                variant={suggestContacts && value === "contact" ? "filled" : "default"}
                onClick={() => onChange(value, emptySettings)}
              >
                {label}
              </Button>
            ))}
        </Group>
      )}
      {suggestContacts && (
        <Text size="sm">
          {i18n.t(
            "This file has people and their companies. Import it as contacts, and the missing accounts are created too.",
          )}
        </Text>
      )}
      {analysis.error && (
        <ErrorAlert
          error={importText(analysis.error.message)}
          title={i18n.t("The file cannot be imported into the selected object")}
        />
      )}
      {analysis.isFetching && (
        <>
          <Text role="status">{i18n.t("Analyzing the file…")}</Text>
          <Skeleton height={200} />
        </>
      )}
      {entity && analysis.data && !analysis.isFetching && (
        <MappingForm
          key={entity.name}
          {...{ job, schema, entity, setup, onChecked }}
          analysis={analysis.data}
          onChange={(to) => onChange(entity.name, to)}
        />
      )}
    </Stack>
  );
}

interface MappingFormProps {
  job: Job;
  schema: Schema;
  entity: Entity;
  setup: ImportSettings;
  analysis: FileProfile;
  onChange: (setup: ImportSettings) => void;
  onChecked: () => void;
}

function MappingForm({ job, schema, entity, setup, analysis, onChange, onChecked }: MappingFormProps) {
  const [usingPreset, setUsingPreset] = useState(false);
  // biome-ignore lint/correctness/useExhaustiveDependencies: runs once, before the user changes any setting
  useEffect(() => {
    const preset = JSON.stringify(setup) === JSON.stringify(emptySettings) && findPreset(entity.name, analysis.columns);
    if (!preset) return;
    setUsingPreset(true);
    onChange(preset);
  }, []);
  const duplicates = duplicateColumns(entity, setup, analysis.columns);
  const spec = toImportSpec(entity, setup, analysis);
  // A preview reads only the start of the file, which may not show the formats that the whole file does.
  const previewSpec = { ...spec, dates: spec.dates || analysis.dates, decimals: spec.decimals || analysis.decimals };
  const [debouncedSpec] = useDebouncedValue(JSON.stringify(previewSpec), 250);
  const preview = useImportPreview(job.id, JSON.parse(debouncedSpec), duplicates.length === 0);
  const validate = useMutation({ mutationFn: () => startJob(job.id, spec, true), onSuccess: onChecked });
  const columns = preview.data?.profile.columns ?? analysis.columns;
  const unmapped = unmappedRequiredFields(entity, setup, columns);
  const invalid = duplicates.length > 0 || preview.error;
  return (
    <>
      <Text>
        {rowsText(analysis.rows)}
        {analysis.source_system &&
          ` · ${i18n.t("exported from {source}", { source: sourceName(analysis.source_system) })}`}
        {analysis.skipped_items?.map(
          (skippedItem) => ` · ${i18n.t("skipped: {n} {name}", { n: skippedItem.count, name: skippedItem.name })}`,
        )}
      </Text>
      {usingPreset && (
        <Alert color="blue" title={i18n.t("Using the settings from your last import with these columns")}>
          <Button
            size="xs"
            variant="default"
            onClick={() => {
              setUsingPreset(false);
              onChange(emptySettings);
            }}
          >
            {i18n.t("Reset")}
          </Button>
        </Alert>
      )}
      <ColumnTable
        {...{ schema, entity, setup, onChange }}
        duplicates={duplicates}
        columns={columns}
        rows={preview.data?.items ?? []}
      />
      <ImportOptions
        {...{ schema, entity, setup, onChange }}
        profile={{
          ...analysis,
          ...preview.data?.profile,
          columns,
          key: preview.data?.profile.key,
          creates_links: (preview.data?.profile ?? analysis).creates_links,
        }}
      />
      {unmapped.length > 0 && setup.mode !== "update" && (
        <Alert color="orange">
          {i18n.t("Required fields are not mapped: {fields}. Map a column to each one, or set a value for all rows.", {
            fields: unmapped.map((f) => f.label).join(", "),
          })}
        </Alert>
      )}
      <Title order={2}>{i18n.t("Preview of the first rows")}</Title>
      {duplicates.length > 0 ? (
        <Alert color="orange">{i18n.t("Two columns are mapped to the same field. Change or skip one of them.")}</Alert>
      ) : preview.error ? (
        <ErrorAlert error={importText(preview.error.message)} />
      ) : preview.data ? (
        <ImportPreview schema={schema} entity={entity} rows={preview.data.items} />
      ) : (
        <Skeleton height={200} />
      )}
      {validate.error && <ErrorAlert error={importText(validate.error.message)} />}
      <Group>
        <Button disabled={Boolean(invalid)} loading={validate.isPending} onClick={() => validate.mutate()}>
          {i18n.t("Validate all rows")}
        </Button>
        <Text size="sm">{i18n.t("Nothing will be imported yet.")}</Text>
      </Group>
    </>
  );
}
