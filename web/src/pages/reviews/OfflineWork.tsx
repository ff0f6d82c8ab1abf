import { i18n } from "@lingui/core";
import { Paper, Text } from "@mantine/core";
import { useSchema } from "../../api/hooks";
import type { Api } from "../../api/types";

// OfflineWork summarizes the held edits of a user who lost access.
export function OfflineWork({ work }: { work: Api["OfflineWork"] }) {
  const entities = useSchema().data?.entities;
  return (
    <Paper withBorder p="xs">
      {work.records.map(({ entity, count, deleted }) => (
        <Text key={entity}>
          {entities?.find((e) => e.name === entity)?.plural ?? entity}: {count}{" "}
          {deleted ? <b>{i18n.t("(to be deleted or merged: {n, number})", { n: deleted })}</b> : null}
        </Text>
      ))}
      {work.by_others > 0 && (
        <Text size="sm">
          {i18n.t("Changes by colleagues that depend on this work: {n, number}", { n: work.by_others })}
        </Text>
      )}
    </Paper>
  );
}
