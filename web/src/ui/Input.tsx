import { i18n } from "@lingui/core";
import { Checkbox, MultiSelect, Select, TagsInput, Textarea, TextInput } from "@mantine/core";
import type { Address, Field, Money } from "../api/types";
import { isLong, latest, optionsOf, type Typed } from "./entry";
import { InputAddress } from "./InputAddress";
import { InputLink } from "./InputLink";
import { InputMoney } from "./InputMoney";

export interface InputProps {
  field: Field;
  typed: Typed;
  onType: (typed: Typed) => void;
  error?: string;
  was?: unknown; // the value before, from which a status moves on
  label?: string; // "" shows none; the name stays for screen readers
  focus?: boolean;
}

const types: Partial<Record<Field["kind"], string>> = {
  date: "date",
  instant: "datetime-local",
  email: "email",
  url: "url",
  phone: "tel",
};

// Input lets somebody type a value of any kind of field.
export function Input({ field, typed, onType, error, was, label = field.label, focus }: InputProps) {
  const common = {
    label: label || undefined,
    "aria-label": label ? undefined : field.label,
    error: error || undefined,
    withAsterisk: field.required && !field.series,
    autoFocus: focus,
    name: field.name,
  };
  switch (field.kind) {
    case "bool":
      return (
        <Checkbox
          {...common}
          label={field.label}
          py={6}
          checked={typed === true}
          onChange={(e) => onType(e.currentTarget.checked)}
        />
      );
    case "choice":
      if (!field.options?.length) break;
      return (
        <Select
          {...common}
          data={optionsOf(field, was)}
          value={String(typed || "") || null}
          onChange={onType}
          searchable
          clearable={!field.required}
          nothingFoundMessage={i18n.t("Nothing like this")}
        />
      );
    case "choices":
      return field.options?.length ? (
        <MultiSelect
          {...common}
          data={optionsOf(field, undefined)}
          value={typed as string[]}
          onChange={onType}
          searchable
        />
      ) : (
        <TagsInput {...common} value={typed as string[]} onChange={onType} />
      );
    case "link":
      return (
        <InputLink
          {...common}
          target={field.target ?? ""}
          typed={typed as { id: string; title: string } | null}
          onType={onType}
        />
      );
    case "address":
      return <InputAddress legend={field.label} typed={typed as Address} onType={onType} error={error} focus={focus} />;
    case "decimal":
      if (!field.money) break;
      return <InputMoney {...common} typed={typed as Money} onType={onType} />;
    default:
  }
  if (isLong(field)) {
    return (
      <Textarea
        {...common}
        value={String(typed ?? "")}
        onChange={(e) => onType(e.currentTarget.value)}
        autosize
        minRows={2}
        maxRows={16}
      />
    );
  }
  return (
    <TextInput
      {...common}
      type={types[field.kind] ?? "text"}
      max={latest[field.kind]}
      inputMode={field.kind === "decimal" || field.kind === "integer" ? "decimal" : undefined}
      autoComplete="off"
      placeholder={field.series ? i18n.t("given when it is saved") : undefined}
      value={String(typed ?? "")}
      onChange={(e) => onType(e.currentTarget.value)}
    />
  );
}
