import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import { formatDateTime, numberLocale } from "../format";

// AsOf shows the time and revision of the data behind a report.
export function AsOf({ rev, asOf }: { rev?: number; asOf?: string }) {
  if (!asOf) return null;
  const time = formatDateTime(asOf, "medium");
  return (
    <Text size="xs" c="dimmed">
      {i18n.t("As of {time} (revision {rev}), plus later local changes", {
        time,
        rev: (rev ?? 0).toLocaleString(numberLocale()),
      })}
    </Text>
  );
}
