import { i18n } from "@lingui/core";
import {
  Button,
  Combobox,
  Fieldset,
  Group,
  MultiSelect,
  NativeSelect,
  Text,
  Textarea,
  TextInput,
  useCombobox,
} from "@mantine/core";
import { Suspense, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { useSchema } from "../../api/hooks";
import type { Entity } from "../../api/types";
import { useFilterPaths } from "../../ui/filter/allPaths";
import { type Group as Conditions, formatFilter, isComplete, isGroup, parseFilter } from "../../ui/filter/filter";
import { lazy } from "../../ui/lazy";
import { ExpressionInput } from "../design/ExpressionInput";
import { including, parseDuration, toChoice, unitFormat, units, useReadableFields, useRecipients } from "./choices";

interface Props<T> {
  label: string;
  value?: T;
  onChange: (value: T) => void;
}

type WithEntity<T> = Props<T> & { entity: Entity };

const FilterGroup = lazy(() => import("../../ui/filter/FilterGroup").then((m) => ({ default: m.FilterGroup })));

const allComplete = (group: Conditions): boolean =>
  group.parts.every((p) => (isGroup(p) ? allComplete(p) : isComplete(p)));

// ConditionInput edits a condition with the filter builder, or as an expression.
export function ConditionInput({ entity, label, value = "", onChange }: WithEntity<string>) {
  const schema = useSchema().data;
  const fields = useFilterPaths(entity.name).filter((f) => f.kind !== "encrypted");
  const kindOf = (name: string) => fields.find((f) => f.name === name)?.kind;
  const parsed = parseFilter(value, kindOf);
  const [group, setGroup] = useState(parsed); // also holds incomplete conditions
  const onGroupChange = (next: Conditions) => {
    setGroup(next);
    onChange(formatFilter(next, kindOf));
  };
  return (
    <Fieldset legend={label} p="sm">
      {group ? (
        <Suspense>
          <FilterGroup entity={entity.name} fields={fields} group={group} onChange={onGroupChange} />
        </Suspense>
      ) : (
        <ExpressionInput entity={entity} entities={schema?.entities ?? []} text={value} onChange={onChange} />
      )}
      <Group justify="space-between" gap="xs" mt={4}>
        <Text size="xs" c="var(--app-warning)">
          {group && !allComplete(group) && i18n.t("Incomplete conditions are ignored.")}
        </Text>
        <Button
          size="compact-xs"
          variant="subtle"
          disabled={!group && !parsed}
          onClick={() => setGroup(group ? undefined : parsed)}
        >
          {group ? i18n.t("Edit as expression") : i18n.t("Use the builder")}
        </Button>
      </Group>
    </Fieldset>
  );
}

// DurationInput edits a duration such as 3d. With directions, the labels for before and after, it may be negative.
export function DurationInput({
  label,
  value,
  onChange,
  directions,
}: Props<string> & { directions?: [string, string] }) {
  const duration = parseDuration(value);
  const change = (part: Partial<typeof duration>) => {
    const { negative, amount, unit } = { ...duration, ...part };
    onChange(`${negative ? "-" : ""}${amount}${unit}`);
  };
  const unitLabel = (unit: string) =>
    unitFormat(unit)
      .formatToParts(Number(duration.amount))
      .find((part) => part.type === "unit")?.value ?? unit;
  return (
    <Group gap="xs" align="end">
      <TextInput
        label={label}
        inputMode="numeric"
        maxLength={6}
        w={150}
        value={duration.amount}
        onChange={(e) => change({ amount: e.currentTarget.value.replace(/\D/g, "") })}
      />
      <NativeSelect
        aria-label={i18n.t("Unit")}
        data={Object.entries(units).map(([value, unit]) => ({ value, label: unitLabel(unit) }))}
        value={duration.unit}
        onChange={(e) => change({ unit: e.currentTarget.value as keyof typeof units })}
      />
      {directions && (
        <NativeSelect
          aria-label={i18n.t("Before or after a date")}
          data={directions}
          value={directions[duration.negative ? 0 : 1]}
          onChange={(e) => change({ negative: e.currentTarget.selectedIndex === 0 })}
        />
      )}
    </Group>
  );
}

// TemplateInput edits text into which the values of the record's fields can be inserted.
export function TemplateInput({
  entity,
  label,
  value = "",
  onChange,
  rows = 1,
  placeholder,
}: WithEntity<string> & { rows?: number; placeholder?: string }) {
  const input = useRef<HTMLTextAreaElement>(null);
  const [search, setSearch] = useState("");
  const combobox = useCombobox({
    onDropdownOpen: (): void => combobox.focusSearchInput(),
    onDropdownClose: () => setSearch(""),
  });
  const choices = [
    ...useReadableFields(entity).map(toChoice),
    { value: "id", label: i18n.t("This record") },
    { value: "recipient", label: i18n.t("Recipient") },
    { value: "today", label: i18n.t("Today") },
  ].filter((c) => c.label.toLowerCase().includes(search.toLowerCase()));
  const insert = (name: string) => {
    const head = `${value.slice(0, input.current?.selectionStart)}{{ ${name} }}`;
    flushSync(() => onChange(head + value.slice(input.current?.selectionEnd)));
    combobox.closeDropdown();
    input.current?.focus();
    input.current?.setSelectionRange(head.length, head.length);
  };
  return (
    <div style={{ position: "relative" }}>
      <Textarea
        ref={input}
        label={label}
        description={
          rows > 1 &&
          i18n.t("To replace an empty value, add text after a bar: {example}", {
            example: "{{ recipient.first_name | … }}",
          })
        }
        inputWrapperOrder={["label", "input", "description"]}
        placeholder={placeholder}
        value={value}
        onChange={(e) => onChange(e.currentTarget.value)}
        onKeyDown={(e) => rows === 1 && e.key === "Enter" && e.preventDefault()}
        autosize
        minRows={rows}
        maxRows={12}
      />
      <Combobox store={combobox} width={280} position="bottom-end" keepMounted={false} onOptionSubmit={insert}>
        <Combobox.Target withAriaAttributes={false}>
          <Button
            size="compact-xs"
            variant="subtle"
            pos="absolute"
            top={-2}
            right={0}
            onClick={() => combobox.toggleDropdown()}
          >
            {i18n.t("Insert field")}
          </Button>
        </Combobox.Target>
        <Combobox.Dropdown>
          <Combobox.Search
            aria-label={i18n.t("Search")}
            placeholder={i18n.t("Search")}
            value={search}
            onChange={(e) => setSearch(e.currentTarget.value)}
            onKeyDown={(e) => e.key === "Escape" && input.current?.focus()}
            data-mantine-stop-propagation
          />
          <Combobox.Options mah={240} style={{ overflowY: "auto" }} aria-label={i18n.t("Fields")}>
            {choices.map((c) => (
              <Combobox.Option key={c.value} value={c.value}>
                {c.label}
              </Combobox.Option>
            ))}
            {choices.length === 0 && <Combobox.Empty>{i18n.t("No results")}</Combobox.Empty>}
          </Combobox.Options>
        </Combobox.Dropdown>
      </Combobox>
    </div>
  );
}

// RecipientsInput picks users, roles and fields of the record. For an email, it also accepts any address.
export function RecipientsInput({
  entity,
  value = [],
  onChange,
  isEmail = false,
  ...labels
}: WithEntity<string[]> & { isEmail?: boolean; description?: string }) {
  const [search, setSearch] = useState("");
  const [isOpen, setOpen] = useState(false);
  const groups = useRecipients(entity, isEmail);
  const known = groups.flatMap((group) => group.items);
  const typed = isEmail && /^\S+@\S+\.\S+$/.test(search) ? search : undefined;
  return (
    <MultiSelect
      {...labels}
      data={[...groups, ...including(known, ...value, typed).slice(known.length)]}
      value={value}
      onChange={(next) => {
        onChange(next);
        setOpen(false); // the list covers the rest of the form
      }}
      dropdownOpened={isOpen}
      onDropdownOpen={() => setOpen(true)}
      onDropdownClose={() => setOpen(false)}
      searchValue={search}
      onSearchChange={setSearch}
      nothingFoundMessage={i18n.t("No results")}
      searchable
      withAsterisk
    />
  );
}
