import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";

// AsOf shows the time and revision of the data behind a report.
export function AsOf({ rev, asOf }: { rev?: number; asOf?: string }) {
  if (!asOf) return null;
  const time = new Date(asOf).toLocaleString(i18n.locale, { dateStyle: "medium", timeStyle: "medium" });
  return (
    <Text size="xs" c="dimmed">
      {i18n.t("As of {time} (revision {rev}), plus later local changes", {
        time,
        rev: (rev ?? 0).toLocaleString(i18n.locale),
      })}
    </Text>
  );
}
