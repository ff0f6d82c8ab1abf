import { i18n } from "@lingui/core";
import { Select } from "@mantine/core";
import { useSegmentLabel, useSegments } from "./segments";

// SegmentValue selects one of the segments that the user may use.
export function SegmentValue({
  label,
  value,
  onChange,
}: {
  label: string;
  value: string;
  onChange: (value: string[]) => void;
}) {
  const { data, error } = useSegments();
  const segmentLabel = useSegmentLabel(data);
  const names = data?.map((s) => (s.model ? `${s.model}/${s.name}` : s.name)) ?? [];
  return (
    <Select
      size="xs"
      aria-label={label}
      searchable
      data={[...new Set([...names, value])].filter(Boolean).map((name) => ({ value: name, label: segmentLabel(name) }))}
      value={value || null}
      onChange={(name) => onChange(name ? [name] : [])}
      nothingFoundMessage={i18n.t("No results")}
      error={error?.message}
    />
  );
}
