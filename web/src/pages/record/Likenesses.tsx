import { i18n } from "@lingui/core";
import { Alert, Anchor, List } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { ask } from "../../api/client";
import type { Entity } from "../../api/types";
import { fault, isEmpty, sent, type Typed } from "../../ui/entry";

const compared = new Set(["account", "contact", "lead"]); // the node looks for duplicates among these

// Likenesses shows records that may stand for what somebody is about to enter again.
export function Likenesses({ entity, typed }: { entity: Entity; typed: Record<string, Typed> }) {
  const known = entity.fields.filter((f) => {
    const value = typed[f.name] ?? null;
    return f.kind !== "sealed" && !isEmpty(value) && !fault(f, value);
  });
  const fields = JSON.stringify(Object.fromEntries(known.map((f) => [f.name, sent(f, typed[f.name] ?? null)])));
  const [asked] = useDebouncedValue(fields, 300);
  const alike = useQuery({
    queryKey: ["list", entity.name, "alike", asked],
    queryFn: ({ signal }) => ask("POST", `${entity.name}/duplicates`, { body: JSON.parse(asked), signal }),
    enabled: compared.has(entity.name) && asked !== "{}",
    placeholderData: (old) => old,
    retry: false,
  });
  const found = alike.data?.items ?? [];
  return (
    <div role="status">
      {found.length > 0 && (
        <Alert color="yellow" title={i18n.t("Is it one of these?")} p="sm">
          <List size="sm">
            {found.slice(0, 5).map(({ records: [record], reasons }) => (
              <List.Item key={record?.id}>
                <Anchor component={Link} to="/$entity/$id" params={{ entity: entity.name, id: record?.id } as never}>
                  {record?.title}
                </Anchor>
                {` – ${reasons.join(", ")}`}
              </List.Item>
            ))}
          </List>
        </Alert>
      )}
    </div>
  );
}
