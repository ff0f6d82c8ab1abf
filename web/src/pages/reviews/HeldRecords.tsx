import { i18n } from "@lingui/core";
import { Button, Text } from "@mantine/core";
import { useState } from "react";
import { useEntity } from "../../api/hooks";
import type { Api } from "../../api/types";
import { colon } from "../../ui/labels";
import { textOf } from "../../ui/Value";

// HeldRecords counts the records of one entity that held edits change, and lists those that have an amount.
export function HeldRecords({ held }: { held: Api["HeldRecords"] }) {
  const [limit, setLimit] = useState(3);
  const entity = useEntity(held.entity);
  const { count, deleted, documents = [] } = held;
  const textsOf = (values: Record<string, unknown>) =>
    entity?.fields.filter((f) => f.name in values).map((f) => textOf(f, values[f.name])) ?? [];
  return (
    <div>
      <Text>
        {(entity?.plural ?? held.entity) + colon() + count}{" "}
        {deleted ? <b>{i18n.t("(to be deleted or merged: {n, number})", { n: deleted })}</b> : null}
      </Text>
      {documents.slice(0, limit).map(({ record, title, account, fields }) => (
        <Text key={record} size="sm" pl="md" style={{ overflowWrap: "anywhere" }}>
          {[title, account, ...textsOf(fields)].filter(Boolean).join(" · ")}
        </Text>
      ))}
      {documents.length > limit && (
        <Button size="xs" variant="transparent" onClick={() => setLimit(documents.length)}>
          {i18n.t("Show more")}
        </Button>
      )}
    </div>
  );
}
