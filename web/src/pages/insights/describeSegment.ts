import { i18n } from "@lingui/core";
import type { Api, Field } from "../../api/types";
import { builtinSegments } from "../../ui/filter/segments";
import { textOf } from "../../ui/Value";

function describeTrait({ input, category, level }: Api["ClusterTrait"], paths: Field[]): string {
  const field = paths.find((f) => f.name === input);
  const inputs: Record<string, string> = {
    "@recency": i18n.t("Days since last order"),
    "@frequency": i18n.t("Orders"),
    "@monetary": i18n.t("Revenue"),
  };
  const name = inputs[input] ?? field?.label ?? input;
  if (!category)
    return `${name}: ${[i18n.t("far below average"), i18n.t("below average"), "", i18n.t("above average"), i18n.t("far above average")][level + 2]}`;
  const value = field ? textOf(field, field.kind === "bool" ? category === "true" : category) : category;
  return i18n.t("{name}: mostly {value}", { name, value });
}

// describeSegment returns a segment's description in the user's language. paths are those of the account.
export const describeSegment = (segment: Api["Segment"], paths: Field[]): string =>
  builtinSegments()[segment.name]?.[1] ??
  segment.traits?.map((t) => describeTrait(t, paths)).join(" · ") ??
  i18n.t("Close to the average");
