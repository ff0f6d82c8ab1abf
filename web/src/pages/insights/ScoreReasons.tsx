import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import { useMemo } from "react";
import { useSchema } from "../../api/hooks";
import type { Api, Field } from "../../api/types";
import { nestedField, pathsOf } from "../../ui/filter/paths";
import { numberFormat } from "../../ui/format";
import { choiceLabel } from "../../ui/labels";
import { formatAmount, formatNumber } from "./format";

// usePaths returns the paths of an entity, and all those of its parent, such as a deal's account.
export function usePaths(name: string): Field[] {
  const schema = useSchema().data;
  return useMemo(() => {
    const entity = schema?.entities.find((e) => e.name === name);
    if (!schema || !entity) return [];
    const link = entity.fields.find((f) => f.name === entity.parent);
    const parent = schema.entities.find((e) => e.name === link?.target);
    const inherited = link && parent ? pathsOf(schema, parent).map((f) => nestedField(link, f)) : [];
    return [...new Map([...pathsOf(schema, entity), ...inherited].map((f) => [f.name, f])).values()];
  }, [schema, name]);
}

function formatValue(value: string, field?: Field): string {
  if (value === "") return i18n.t("Empty");
  if (field?.kind === "bool") return value === "true" ? i18n.t("Yes") : i18n.t("No");
  if (field?.kind !== "integer" && field?.kind !== "decimal") return field ? choiceLabel(field, value) : value;
  const [number, currency] = value.split(" ");
  return currency ? formatAmount(Number(number), currency) : formatNumber(Number(number), 2);
}

// ScoreReasons shows the values that raise or lower a score, each with its effect in percentage points.
export function ScoreReasons({ paths, reasons }: { paths: Field[]; reasons: Api["ScoreReason"][] }) {
  return reasons.map(({ path, value, effect }) => {
    const field = paths.find((f) => f.name === path);
    return (
      <Text key={path} size="sm">
        <Text
          span
          inherit
          fw={600}
          miw="2.2em"
          display="inline-block"
          c={effect > 0 ? "var(--app-success)" : "var(--app-warning)"}
        >
          {numberFormat({ signDisplay: "always", maximumFractionDigits: 0 }).format(100 * effect)}
        </Text>{" "}
        <Text span inherit c="dimmed">
          {field?.label ?? path}
        </Text>{" "}
        {formatValue(value, field)}
      </Text>
    );
  });
}
