import { i18n } from "@lingui/core";
import { Paper, Text } from "@mantine/core";
import type { Api } from "../../api/types";
import { HeldRecords } from "./HeldRecords";

// OfflineWork summarizes the held edits of a user who lost access.
export function OfflineWork({ work }: { work: Api["OfflineWork"] }) {
  return (
    <Paper withBorder p="xs">
      {work.records.map((held) => (
        <HeldRecords key={held.entity} held={held} />
      ))}
      {work.by_others > 0 && (
        <Text size="sm">
          {i18n.t("Changes by colleagues that depend on this work: {n, number}", { n: work.by_others })}
        </Text>
      )}
    </Paper>
  );
}
