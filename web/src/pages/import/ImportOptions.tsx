import { i18n } from "@lingui/core";
import {
  ActionIcon,
  Alert,
  Button,
  Checkbox,
  Fieldset,
  Group,
  MultiSelect,
  Select,
  SimpleGrid,
  Stack,
  TextInput,
} from "@mantine/core";
import type { FileProfile } from "../../api/imports";
import type { Entity, Schema } from "../../api/types";
import { Icon } from "../../ui/Icon";
import { FormatOptions } from "./FormatOptions";
import { type ImportSettings, mappedPathOf, mappingTargetsOf } from "./settings";

interface Props {
  schema: Schema;
  entity: Entity;
  setup: ImportSettings;
  profile: FileProfile;
  onChange: (setup: ImportSettings) => void;
}

// ImportOptions holds the settings other than the column mapping, such as the match key, the date format
// and values for all rows.
export function ImportOptions({ schema, entity, setup, profile, onChange }: Props) {
  const updateSettings = (patch: Partial<ImportSettings>) => onChange({ ...setup, ...patch });
  const mappedPaths = profile.columns.map((c) => mappedPathOf(setup, c)).filter(Boolean);
  const mappedFields = entity.fields.filter((f) => mappedPaths.some((p) => p.split(/[.+?]/).includes(f.name)));
  const hasLinks = mappedFields.some((f) => f.kind === "link" && f.target !== "user");
  const isCustomer = ["account", "contact", "lead"].includes(entity.name);
  const keyColumn = profile.columns.find((c) => mappedPathOf(setup, c) === profile.key)?.header;
  return (
    <Stack>
      <SimpleGrid cols={{ base: 1, sm: 2, lg: 3 }}>
        <MultiSelect
          label={i18n.t("Match on")}
          description={i18n.t("Columns that identify an existing record, such as a customer number.")}
          data={profile.columns.map((c) => c.header)}
          value={setup.matchOn.length > 0 ? setup.matchOn : keyColumn ? [keyColumn] : []}
          onChange={(columns) => updateSettings({ matchOn: columns })}
        />
        <Select
          label={i18n.t("Import mode")}
          description={i18n.t("A row matches an existing record when its “Match on” values are the same.")}
          data={[
            { value: "", label: i18n.t("Create and update records") },
            { value: "create", label: i18n.t("Create new records only") },
            { value: "update", label: i18n.t("Update existing records only") },
          ]}
          value={setup.mode}
          allowDeselect={false}
          onChange={(mode) => updateSettings({ mode: mode ?? "" })}
        />
        <FormatOptions fields={mappedFields} {...{ setup, profile, onChange }} />
      </SimpleGrid>
      {!profile.key && setup.matchOn.length === 0 && (
        <Alert color="orange">
          {i18n.t(
            "Every row will create a new record. If some records may already exist, select a column to match on.",
          )}
        </Alert>
      )}
      {hasLinks && (
        <Checkbox
          label={i18n.t("Create missing related records, such as a contact’s company")}
          checked={setup.create ?? profile.creates_links ?? false}
          onChange={(e) => updateSettings({ create: e.currentTarget.checked })}
        />
      )}
      {isCustomer && (
        <Checkbox
          label={i18n.t("Skip duplicates of existing customers, even if the customer number differs")}
          checked={setup.skipDuplicates}
          onChange={(e) => updateSettings({ skipDuplicates: e.currentTarget.checked })}
        />
      )}
      <Fieldset legend={i18n.t("Values for all rows")}>
        <Stack gap="xs">
          {setup.constants.map((constant, i) => {
            const updateConstant = (patch: Partial<typeof constant>) =>
              updateSettings({ constants: setup.constants.with(i, { ...constant, ...patch }) });
            const field = entity.fields.find((f) => f.name === constant.path);
            return (
              // biome-ignore lint/suspicious/noArrayIndexKey: the rows are never reordered
              <Group key={i} align="flex-end" wrap="nowrap">
                <Select
                  aria-label={i18n.t("Field")}
                  data={mappingTargetsOf(schema, entity)
                    .filter((t) => !t.value.includes("+"))
                    .map(({ value, label }) => ({ value, label }))}
                  value={constant.path || null}
                  searchable
                  onChange={(path) => updateConstant({ path: path ?? "" })}
                />
                {field?.options?.length ? (
                  <Select
                    aria-label={i18n.t("Value")}
                    data={field.options.map((o) => ({ value: o.value, label: o.label ?? o.value }))}
                    value={constant.value || null}
                    onChange={(value) => updateConstant({ value: value ?? "" })}
                  />
                ) : (
                  <TextInput
                    aria-label={i18n.t("Value")}
                    value={constant.value}
                    onChange={(e) => updateConstant({ value: e.currentTarget.value })}
                  />
                )}
                <ActionIcon
                  variant="subtle"
                  size="lg"
                  aria-label={i18n.t("Remove")}
                  onClick={() => updateSettings({ constants: setup.constants.toSpliced(i, 1) })}
                >
                  <Icon name="close" size={14} />
                </ActionIcon>
              </Group>
            );
          })}
          <div>
            <Button
              size="xs"
              variant="default"
              onClick={() => updateSettings({ constants: [...setup.constants, { path: "", value: "" }] })}
            >
              {i18n.t("Add value")}
            </Button>
          </div>
        </Stack>
      </Fieldset>
    </Stack>
  );
}
