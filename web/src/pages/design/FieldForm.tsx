import { i18n } from "@lingui/core";
import {
  Alert,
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
import { Buttons } from "./Buttons";
import { Options } from "./Options";
import { choicesOf, optionsFrom, type Step } from "./options";
import { useProposal } from "./Review";
import { kindLabel, memberLabel, nameOf } from "./words";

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
  "sealed",
];

const single = (kind: Kind) => !["choices", "address", "bool", "sealed"].includes(kind);

// FieldForm makes a field of an entity, or changes one.
export function FieldForm({ entity, field, onClose }: { entity: Entity; field?: Field; onClose: () => void }) {
  const schema = useSchema();
  const { propose, fault, busy, review } = useProposal();
  const [want, setWant] = useState<Partial<Field>>(field ?? { kind: "text" });
  const [typedName, setName] = useState<string>();
  const [choices, setChoices] = useState(() => choicesOf(field));
  const [steps, setSteps] = useState<Step[] | undefined>(
    field?.moves?.length ? field.moves.map(([from = "", to = ""]) => [from, to]) : undefined,
  );
  const [more, setMore] = useState(false);
  const kind = want.kind ?? "text";
  const name = field?.name ?? typedName ?? nameOf(want.label ?? "");
  const set = (part: Partial<Field>) => setWant({ ...want, ...part });
  const at = (member: string) => (fault?.member === member ? fault.text : undefined);
  const placed = ["label", "name", "target", "options", "moves", "series", "default", "max", "aliases"];
  const save = () => {
    const chosen = kind === "choice" || kind === "choices" ? optionsFrom(choices, steps) : {};
    const wanted: Record<string, unknown> = { ...want, ...chosen };
    const members = [
      ...["label", "kind", "target", "required", "unique", "search", "indexed", "default", "options", "moves"],
      ...["series", "money", "scale", "max", "aliases"],
    ];
    const changed = members
      .map((m) => [
        m,
        empty(wanted[m]) ? null : wanted[m],
        empty(field?.[m as keyof Field]) ? null : field?.[m as keyof Field],
      ])
      .filter(([, now, was]) => JSON.stringify(now) !== JSON.stringify(was))
      .map(([m, now]) => [m, now]);
    propose({ name: entity.name, fields: [{ ...Object.fromEntries(changed), name }] }, onClose);
  };
  const check = (member: "required" | "unique" | "search" | "indexed" | "money", description?: string) => (
    <Checkbox
      label={memberLabel(member)}
      description={description}
      checked={want[member] ?? false}
      error={at(member)}
      onChange={(e) => set({ [member]: e.currentTarget.checked })}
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
          {fault && !placed.includes(fault.member) && (
            <Alert color="red" role="alert">
              {fault.text}
            </Alert>
          )}
          <TextInput
            label={memberLabel("label")}
            value={want.label ?? ""}
            onChange={(e) => set({ label: e.currentTarget.value })}
            error={at("label")}
            maxLength={60}
            required
            data-autofocus
          />
          {!field && (
            <Group grow align="flex-start">
              <Select
                label={memberLabel("kind")}
                description={i18n.t("It stays for good.")}
                data={kinds.map((k) => ({ value: k, label: kindLabel(k) }))}
                value={kind}
                onChange={(k) => set({ kind: (k ?? "text") as Kind })}
                allowDeselect={false}
              />
              <TextInput
                label={i18n.t("Name in files and programs")}
                description={i18n.t("It stays for good.")}
                value={name}
                onChange={(e) => setName(e.currentTarget.value)}
                error={at("name")}
                required
              />
            </Group>
          )}
          {kind === "link" && !field && (
            <Select
              label={memberLabel("target")}
              data={(schema.data?.entities ?? [])
                .filter((e) => !e.system && !e.retired)
                .map((e) => ({ value: e.name, label: e.label }))}
              value={want.target ?? null}
              onChange={(target) => set({ target: target ?? undefined })}
              error={at("target")}
              searchable
              required
            />
          )}
          {(kind === "choice" || kind === "choices") && (
            <Options
              choices={choices}
              onChoices={setChoices}
              steps={steps}
              onSteps={kind === "choice" ? setSteps : undefined}
              error={at("options") ?? at("moves")}
            />
          )}
          {kind === "text" && (!field || field.series) && (
            <TextInput
              label={i18n.t("Number them by themselves")}
              description={i18n.t("Letters such as MAC give {example}: without gaps in each branch, also offline.", {
                example: `${want.series || "MAC"}-LISBON-000001`,
              })}
              value={want.series ?? ""}
              onChange={(e) => set({ series: e.currentTarget.value.toUpperCase() })}
              error={at("series")}
              maxLength={12}
            />
          )}
          {!want.series && check("required")}
          {kind === "decimal" && !field && check("money")}
          {single(kind) && !want.series && check("unique")}
          {kind !== "sealed" && !want.series && check("search")}
          <Button
            variant="subtle"
            size="xs"
            style={{ alignSelf: "flex-start" }}
            aria-expanded={more}
            onClick={() => setMore(!more)}
          >
            {i18n.t("More")}
          </Button>
          <Collapse expanded={more || ["default", "max", "aliases"].includes(fault?.member ?? "")}>
            <Stack>
              {kind !== "address" && check("indexed")}
              {kind !== "sealed" && !want.series && (
                <TextInput
                  label={memberLabel("default")}
                  value={String(want.default ?? "")}
                  onChange={(e) => set({ default: e.currentTarget.value })}
                  error={at("default")}
                />
              )}
              {kind === "text" && (
                <NumberInput
                  label={memberLabel("max")}
                  value={want.max ?? ""}
                  onChange={(max) => set({ max: Number(max) || undefined })}
                  error={at("max")}
                  min={1}
                />
              )}
              <TagsInput
                label={memberLabel("aliases")}
                description={i18n.t("Columns of these names are known when a file is imported.")}
                value={want.aliases ?? []}
                onChange={(aliases) => set({ aliases })}
                error={at("aliases")}
              />
            </Stack>
          </Collapse>
          <Buttons busy={busy} onClose={onClose} />
        </Stack>
      </form>
      {review}
    </Modal>
  );
}

const empty = (v: unknown) => v === undefined || v === "" || v === false || (Array.isArray(v) && v.length === 0);
