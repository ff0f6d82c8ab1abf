import { i18n } from "@lingui/core";
import {
  Button,
  Checkbox,
  Collapse,
  Group,
  Modal,
  NumberInput,
  Select,
  Stack,
  TagsInput,
  TextInput,
} from "@mantine/core";
import { useState } from "react";
import { useSchema } from "../../api/hooks";
import type { Entity, Field, Kind } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { FormButtons } from "./FormButtons";
import { kindLabel, propertyLabel, toApiName } from "./labels";
import { OptionsEditor } from "./Options";
import { choicesOf, type Transition, toFieldOptions } from "./options";
import { useSchemaProposal } from "./Review";

const kinds: Kind[] = [
  "text",
  "integer",
  "decimal",
  "bool",
  "date",
  "instant",
  "choice",
  "choices",
  "link",
  "phone",
  "email",
  "url",
  "address",
  "encrypted",
];

const canBeUnique = (kind: Kind) => !["choices", "address", "bool", "encrypted"].includes(kind);

// FieldForm creates or edits a field of an entity.
export function FieldForm({ entity, field, onClose }: { entity: Entity; field?: Field; onClose: () => void }) {
  const schema = useSchema();
  const { propose, formError, busy, review } = useSchemaProposal();
  const [draft, setDraft] = useState<Partial<Field>>(field ?? { kind: "text" });
  const [customApiName, setCustomApiName] = useState<string>();
  const [choices, setChoices] = useState(() => choicesOf(field));
  const [transitions, setTransitions] = useState<Transition[] | undefined>(
    field?.moves?.length ? field.moves.map(([from = "", to = ""]) => [from, to]) : undefined,
  );
  const [showAdvanced, setShowAdvanced] = useState(false);
  const kind = draft.kind ?? "text";
  const hasOwnOptions = (kind === "choice" || kind === "choices") && !field?.source && !field?.format;
  const name = field?.name ?? customApiName ?? toApiName(draft.label ?? "");
  const updateDraft = (patch: Partial<Field>) => setDraft({ ...draft, ...patch });
  const errorFor = (property: string) => (formError?.property === property ? formError.text : undefined);
  const propertiesWithInlineErrors = [
    "label",
    "name",
    "target",
    "options",
    "moves",
    "series",
    "default",
    "max",
    "aliases",
  ];
  const save = () => {
    const choiceOptions = hasOwnOptions ? toFieldOptions(choices, transitions) : {};
    const proposed: Record<string, unknown> = { ...draft, ...choiceOptions };
    const properties = [
      ...["label", "kind", "target", "required", "unique", "search", "indexed", "default", "options", "moves"],
      ...["series", "money", "percent", "scale", "max", "aliases", "ignore_case"],
    ];
    const changedProperties = properties
      .map((propertyName) => [
        propertyName,
        isEmpty(proposed[propertyName]) ? null : proposed[propertyName],
        isEmpty(field?.[propertyName as keyof Field]) ? null : field?.[propertyName as keyof Field],
      ])
      .filter(([, newValue, oldValue]) => JSON.stringify(newValue) !== JSON.stringify(oldValue))
      .map(([propertyName, newValue]) => [propertyName, newValue]);
    propose({ name: entity.name, fields: [{ ...Object.fromEntries(changedProperties), name }] }, onClose);
  };
  const checkbox = (
    property: "required" | "unique" | "ignore_case" | "search" | "indexed" | "money" | "percent",
    description?: string,
  ) => (
    <Checkbox
      label={propertyLabel(property)}
      description={description}
      checked={draft[property] ?? false}
      error={errorFor(property)}
      onChange={(e) => updateDraft({ [property]: e.currentTarget.checked })}
    />
  );
  return (
    <Modal opened onClose={onClose} size="lg" title={field ? field.label : i18n.t("New field")}>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          save();
        }}
      >
        <Stack>
          {formError && !propertiesWithInlineErrors.includes(formError.property) && (
            <ErrorAlert error={formError.text} />
          )}
          <TextInput
            label={propertyLabel("label")}
            value={draft.label ?? ""}
            onChange={(e) => updateDraft({ label: e.currentTarget.value })}
            error={errorFor("label")}
            maxLength={60}
            required
            data-autofocus
          />
          {!field && (
            <Group grow align="flex-start">
              <Select
                label={propertyLabel("kind")}
                description={i18n.t("This cannot be changed later.")}
                data={kinds.map((k) => ({ value: k, label: kindLabel(k) }))}
                value={kind}
                onChange={(k) => updateDraft({ kind: (k ?? "text") as Kind })}
                allowDeselect={false}
              />
              <TextInput
                label={i18n.t("API name")}
                description={i18n.t("This cannot be changed later.")}
                value={name}
                onChange={(e) => setCustomApiName(e.currentTarget.value)}
                error={errorFor("name")}
                required
              />
            </Group>
          )}
          {kind === "link" && !field && (
            <Select
              label={propertyLabel("target")}
              data={(schema.data?.entities ?? [])
                .filter((e) => !e.system && !e.retired)
                .map((e) => ({ value: e.name, label: e.label }))}
              value={draft.target ?? null}
              onChange={(target) => updateDraft({ target: target ?? undefined })}
              error={errorFor("target")}
              searchable
              required
            />
          )}
          {hasOwnOptions && (
            <OptionsEditor
              choices={choices}
              onChoices={setChoices}
              transitions={transitions}
              onTransitions={kind === "choice" ? setTransitions : undefined}
              error={errorFor("options") ?? errorFor("moves")}
            />
          )}
          {kind === "text" && (!field || field.series) && (
            <TextInput
              label={i18n.t("Auto-number prefix")}
              description={i18n.t(
                "A prefix such as MAC produces {example}. Each branch numbers its records without gaps, even offline.",
                {
                  example: `${draft.series || "MAC"}-LISBON-000001`,
                },
              )}
              value={draft.series ?? ""}
              onChange={(e) => updateDraft({ series: e.currentTarget.value.toUpperCase() })}
              error={errorFor("series")}
              maxLength={12}
            />
          )}
          {!draft.series && checkbox("required")}
          {kind === "decimal" && !field && !draft.percent && checkbox("money")}
          {kind === "decimal" && !draft.money && checkbox("percent")}
          {canBeUnique(kind) && !draft.series && checkbox("unique")}
          {(kind === "text" || kind === "url") && (draft.unique || draft.ignore_case) && checkbox("ignore_case")}
          {kind !== "encrypted" && !draft.series && checkbox("search")}
          <Button
            variant="subtle"
            size="xs"
            style={{ alignSelf: "flex-start" }}
            aria-expanded={showAdvanced}
            onClick={() => setShowAdvanced(!showAdvanced)}
          >
            {i18n.t("More")}
          </Button>
          <Collapse expanded={showAdvanced || ["default", "max", "aliases"].includes(formError?.property ?? "")}>
            <Stack>
              {kind !== "address" && checkbox("indexed")}
              {kind !== "encrypted" && !draft.series && (
                <TextInput
                  label={propertyLabel("default")}
                  value={String(draft.default ?? "")}
                  onChange={(e) => updateDraft({ default: e.currentTarget.value })}
                  error={errorFor("default")}
                />
              )}
              {kind === "text" && (
                <NumberInput
                  label={propertyLabel("max")}
                  value={draft.max ?? ""}
                  onChange={(max) => updateDraft({ max: Number(max) || undefined })}
                  error={errorFor("max")}
                  min={1}
                />
              )}
              <TagsInput
                label={propertyLabel("aliases")}
                description={i18n.t("Columns with these names are mapped to this field during import.")}
                value={draft.aliases ?? []}
                onChange={(aliases) => updateDraft({ aliases })}
                error={errorFor("aliases")}
              />
            </Stack>
          </Collapse>
          <FormButtons busy={busy} onClose={onClose} />
        </Stack>
      </form>
      {review}
    </Modal>
  );
}

const isEmpty = (v: unknown) => v === undefined || v === "" || v === false || (Array.isArray(v) && v.length === 0);
