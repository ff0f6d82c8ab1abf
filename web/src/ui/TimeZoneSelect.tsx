import { i18n } from "@lingui/core";
import { Select, type SelectProps } from "@mantine/core";

interface Props extends Omit<SelectProps, "value" | "onChange" | "data"> {
  value: string; // an IANA name, or "" for none
  onChange: (name: string) => void;
}

// TimeZoneSelect selects a time zone.
export function TimeZoneSelect({ value, onChange, ...props }: Props) {
  const names = new Set([...Intl.supportedValuesOf("timeZone"), "UTC", ...(value ? [value] : [])]);
  return (
    <Select
      label={i18n.t("Time zone")}
      data={[...names].map((name) => ({ value: name, label: name.replaceAll("_", " ") }))}
      value={value || null}
      onChange={(name) => onChange(name ?? "")}
      nothingFoundMessage={i18n.t("No results")}
      limit={50}
      searchable
      clearable
      {...props}
    />
  );
}
