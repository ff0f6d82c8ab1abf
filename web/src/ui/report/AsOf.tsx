import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";

// AsOf says which state of the records numbers are of.
export function AsOf({ rev, asOf }: { rev?: number; asOf?: string }) {
  if (!asOf) return null;
  const time = new Date(asOf).toLocaleString(i18n.locale, { dateStyle: "medium", timeStyle: "medium" });
  return (
    <Text size="xs" c="dimmed">
      {i18n.t("As of {time}, revision {rev}, with what was saved here since", {
        time,
        rev: (rev ?? 0).toLocaleString(i18n.locale),
      })}
    </Text>
  );
}
