import { i18n } from "@lingui/core";
import { Autocomplete, Checkbox, Select, Skeleton, Textarea, TextInput } from "@mantine/core";
import { Suspense, useEffect, useState } from "react";
import type { Address, Field, Money } from "../api/types";
import { DateInput } from "./DateInput";
import { InputAddress } from "./InputAddress";
import { InputLink } from "./InputLink";
import { InputLookup } from "./InputLookup";
import { InputMoney } from "./InputMoney";
import { type InputValue, isFinalChange, isMultiline, optionsOf } from "./inputValue";
import { lazy } from "./lazy";

const ChoicesInput = lazy(() => import("./ChoicesInput").then((m) => ({ default: m.ChoicesInput })));

// useInputLoaded loads the code of the field's input, and reports whether that has ended. Keys that are pressed in an
// input that is still loading are lost.
export function useInputLoaded(field: Field): boolean {
  const load = field.kind === "choices" ? ChoicesInput.preload : undefined;
  const [ended, setEnded] = useState(false);
  useEffect(() => void load?.().then(() => setEnded(true)), [load]);
  return ended || !load;
}

interface InputProps {
  field: Field;
  value: InputValue;
  onChange: (value: InputValue) => void;
  error?: string;
  previousValue?: unknown; // the previous value, which determines the allowed status transitions
  label?: string; // "" hides the label but keeps the accessible name
  focus?: boolean;
}

const inputTypes: Partial<Record<Field["kind"], string>> = {
  email: "email",
  url: "url",
  phone: "tel",
};

// Input is the editor for a field of any kind.
export function Input({ field, value, onChange, error, previousValue, label = field.label, focus }: InputProps) {
  const common = {
    label: label || undefined,
    "aria-label": label ? undefined : field.label,
    error: error || undefined,
    withAsterisk: field.required && !field.series,
    autoFocus: focus,
    "data-autofocus": focus || undefined, // tells an enclosing dialog to focus this input
    name: field.name,
  };
  if (field.lookup) {
    const clearable = !field.required && field.name !== "territory"; // a record is always in a territory
    return (
      <InputLookup
        {...common}
        lookup={field.lookup}
        value={String(value ?? "")}
        onChange={onChange}
        clearable={clearable}
      />
    );
  }
  switch (field.kind) {
    case "bool":
      return (
        <Checkbox
          {...common}
          label={field.label}
          py={6}
          checked={value === true}
          onChange={(e) => onChange(e.currentTarget.checked)}
        />
      );
    case "choice":
      if (field.allow_other)
        return (
          <Autocomplete
            {...common}
            data={field.options?.map((o) => o.value)}
            value={String(value ?? "")}
            onChange={onChange}
          />
        );
      if (!field.options?.length && !field.source) break;
      return (
        <Select
          {...common}
          data={optionsOf(field, previousValue)}
          description={isFinalChange(field, previousValue, value) && i18n.t("This change cannot be undone.")}
          value={String(value || "") || null}
          onChange={onChange}
          searchable
          clearable={!field.required}
          nothingFoundMessage={i18n.t("No results")}
        />
      );
    case "choices":
      return (
        <Suspense fallback={<Skeleton height={36} />}>
          <ChoicesInput {...common} field={field} value={value as string[]} onChange={onChange} />
        </Suspense>
      );
    case "link":
      return (
        <InputLink
          {...common}
          target={field.target ?? ""}
          value={value as { id: string; title: string } | null}
          onChange={onChange}
        />
      );
    case "date":
    case "instant":
      return (
        <DateInput
          {...common}
          withTime={field.kind === "instant"}
          value={String(value ?? "")}
          onChange={onChange}
          onInvalidText={onChange}
        />
      );
    case "address":
      return (
        <InputAddress legend={field.label} value={value as Address} onChange={onChange} error={error} focus={focus} />
      );
    case "decimal":
      if (!field.money) break;
      return <InputMoney {...common} value={value as Money} onChange={onChange} />;
    default:
  }
  if (isMultiline(field)) {
    return (
      <Textarea
        {...common}
        value={String(value ?? "")}
        onChange={(e) => onChange(e.currentTarget.value)}
        autosize
        minRows={2}
        maxRows={16}
      />
    );
  }
  return (
    <TextInput
      {...common}
      type={inputTypes[field.kind] ?? "text"}
      inputMode={field.kind === "decimal" || field.kind === "integer" ? "decimal" : undefined}
      autoComplete="off"
      placeholder={field.series ? i18n.t("Assigned on save") : undefined}
      value={String(value ?? "")}
      onChange={(e) => onChange(e.currentTarget.value)}
    />
  );
}
