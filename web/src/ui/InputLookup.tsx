import { i18n } from "@lingui/core";
import { Select, type SelectProps } from "@mantine/core";
import { useLookup } from "./useLookup";

interface Props extends Omit<SelectProps, "onChange"> {
  lookup: string; // "entity.field"
  onChange: (key: string) => void; // "" for none
}

// InputLookup picks a record by its key, such as the code of a territory.
export function InputLookup({ lookup, value, onChange, ...props }: Props) {
  const { data: labels = {}, error } = useLookup(lookup);
  const keys = [...new Set([...Object.keys(labels), ...(value ? [value] : [])])];
  return (
    <Select
      searchable
      clearable
      allowDeselect={false}
      {...props}
      data={keys.map((key) => ({ value: key, label: labels[key] ?? key }))}
      value={value || null}
      onChange={(key) => onChange(key ?? "")}
      nothingFoundMessage={error?.message ?? i18n.t("No results")}
    />
  );
}
