import { i18n } from "@lingui/core";
import { Alert, List } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { api } from "../../api/client";
import type { Entity } from "../../api/types";
import { type InputValue, isEmpty, toApiValue, validateInput } from "../inputValue";
import { AnchorLink } from "../links";

const checkedEntities = new Set(["account", "contact", "lead"]); // entities with duplicate detection

// PossibleDuplicates lists existing records that match the one being entered.
export function PossibleDuplicates({ entity, typed }: { entity: Entity; typed: Record<string, InputValue> }) {
  const validFields = entity.fields.filter((f) => {
    const value = typed[f.name] ?? null;
    return f.kind !== "encrypted" && !isEmpty(value) && !validateInput(f, value);
  });
  const fieldsJson = JSON.stringify(
    Object.fromEntries(validFields.map((f) => [f.name, toApiValue(f, typed[f.name] ?? null)])),
  );
  const [debouncedFieldsJson] = useDebouncedValue(fieldsJson, 300);
  const duplicates = useQuery({
    queryKey: ["list", entity.name, "duplicates", debouncedFieldsJson],
    queryFn: ({ signal }) =>
      api.post("/{entity}/duplicates", {
        path: { entity: entity.name },
        body: JSON.parse(debouncedFieldsJson),
        signal,
      }),
    enabled: checkedEntities.has(entity.name) && debouncedFieldsJson !== "{}",
    placeholderData: (old) => old,
    retry: false,
  });
  const matches = duplicates.data?.items ?? [];
  return (
    <div role="status">
      {matches.length > 0 && (
        <Alert color="yellow" title={i18n.t("Possible duplicates")} p="sm">
          <List size="sm">
            {matches.slice(0, 5).map(
              ({ records: [record], reasons }) =>
                record && (
                  <List.Item key={record.id}>
                    <AnchorLink to="/$entity/$id" params={{ entity: entity.name, id: record.id }}>
                      {record.title}
                    </AnchorLink>
                    {` – ${reasons.join(", ")}`}
                  </List.Item>
                ),
            )}
          </List>
        </Alert>
      )}
    </div>
  );
}
