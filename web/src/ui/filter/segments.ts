import { i18n } from "@lingui/core";
import { useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import { api } from "../../api/client";
import { useEntity, useSchema } from "../../api/hooks";
import type { Api, Field } from "../../api/types";
import { formatDate } from "../format";
import { textOf } from "../Value";
import { pathsOf } from "./paths";

// builtinSegments returns the translated name and description of each segment that is not a cluster.
const builtinSegments = (): Record<string, [name: string, description: string]> => ({
  Champions: [i18n.t("Champions"), i18n.t("Bought recently, buy often and spend the most")],
  Loyal: [i18n.t("Loyal"), i18n.t("Buy often and spend a lot, but less recently")],
  Promising: [i18n.t("Promising"), i18n.t("Bought recently, with average orders and revenue")],
  Recent: [i18n.t("Recent"), i18n.t("Bought recently, but little so far")],
  "Needs attention": [i18n.t("Needs attention"), i18n.t("Average or small customers who have not bought for a while")],
  Lapsing: [i18n.t("Lapsing"), i18n.t("Used to buy often and spend a lot, but not for a long time")],
  Dormant: [i18n.t("Dormant"), i18n.t("Average or small customers who have not bought for a long time")],
  Lost: [i18n.t("Lost customers"), i18n.t("Bought little, and longest ago")],
  "At risk": [i18n.t("At risk"), i18n.t("Valuable customers who are unlikely to buy again soon")],
});

const capitalize = (text: string) => text.charAt(0).toLocaleUpperCase(i18n.locale) + text.slice(1);

// modelLabel turns the name of a saved model, such as lead-score, into words.
export const modelLabel = (name: string): string =>
  name === "rfm" ? i18n.t("Buying behavior") : capitalize(name.replaceAll("-", " "));

type Trait = Api["ClusterTrait"];
type Segment = Pick<Api["Segment"], "model" | "name" | "traits">;

function describeTrait({ input, category, level }: Trait, paths: Field[]): string {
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
export const describeSegment = (segment: Segment, paths: Field[]): string =>
  builtinSegments()[segment.name]?.[1] ??
  segment.traits?.map((t) => describeTrait(t, paths)).join(" · ") ??
  i18n.t("Close to the average");

function traitLabel(trait: Trait, paths: Field[]): string {
  const byLevel: Record<string, string[]> = {
    "@recency": [
      i18n.t("very recent buyers"),
      i18n.t("recent buyers"),
      "",
      i18n.t("inactive"),
      i18n.t("long inactive"),
    ],
    "@frequency": [
      i18n.t("very few orders"),
      i18n.t("few orders"),
      "",
      i18n.t("many orders"),
      i18n.t("very many orders"),
    ],
    "@monetary": [
      i18n.t("very low revenue"),
      i18n.t("low revenue"),
      "",
      i18n.t("high revenue"),
      i18n.t("very high revenue"),
    ],
  };
  return byLevel[trait.input]?.[trait.level + 2] ?? describeTrait(trait, paths);
}

// clusterLabel names a cluster after its two strongest traits. Clusters that share them are numbered.
function clusterLabel(cluster: Segment, segments: Segment[], paths: Field[]): string {
  const labelOf = ({ traits = [] }: Segment) =>
    traits
      .slice(0, 2)
      .map((t) => traitLabel(t, paths))
      .join(", ") || i18n.t("Typical customers");
  const label = labelOf(cluster);
  const alike = segments.filter((s) => s.model === cluster.model && labelOf(s) === label);
  return capitalize(alike.length > 1 ? `${label} (${alike.indexOf(cluster) + 1})` : label);
}

// segmentLabel returns the label for a name of the form [MODEL/]SEGMENT[@DATE]. It looks clusters up in segments.
// paths are those of the account.
export function segmentLabel(text: string, segments: Segment[], paths: Field[]): string {
  const [, model, name = text, date] = /^(?:(.*)\/)?(.*?)(?:@(.*))?$/.exec(text) ?? [];
  const segment = segments.find((s) => s.name === name && (!model || s.model === model));
  const cluster = segment ? clusterLabel(segment, segments, paths) : i18n.t("Unavailable segment");
  const label = /^Cluster \d+$/.test(name) ? cluster : (builtinSegments()[name]?.[0] ?? name);
  const details = [model && modelLabel(model), date && formatDate(date)].filter(Boolean).join(", ");
  return details ? `${label} (${details})` : label;
}

// useSegments returns the segments that the user may use in filters.
export const useSegments = (enabled = true) =>
  useQuery({
    queryKey: ["analysis", "segments"],
    queryFn: ({ signal }) => api.get("/analytics/segments", { signal }),
    select: (list) => list.items,
    staleTime: 0,
    enabled,
  });

// useSegmentLabel returns segmentLabel for the given segments.
export function useSegmentLabel(segments: Segment[] = []): (name: string) => string {
  const schema = useSchema().data;
  const account = useEntity("account");
  const paths = useMemo(() => (schema && account ? pathsOf(schema, account) : []), [schema, account]);
  return (name) => segmentLabel(name, segments, paths);
}
