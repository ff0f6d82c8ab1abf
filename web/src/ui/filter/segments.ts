import { i18n } from "@lingui/core";

// builtinSegments returns the translated name and description of each segment that is not a cluster.
export const builtinSegments = (): Record<string, [name: string, description: string]> => ({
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

// segmentLabel translates a name of the form [MODEL/]SEGMENT[@DATE].
export function segmentLabel(text: string): string {
  const [, model, name = text, date] = /^(?:(.*)\/)?(.*?)(?:@(.*))?$/.exec(text) ?? [];
  const number = /^Cluster (\d+)$/.exec(name)?.[1];
  const label = number ? i18n.t("Cluster {number}", { number }) : (builtinSegments()[name]?.[0] ?? name);
  const details = [model, date].filter(Boolean).join(", ");
  return details ? `${label} (${details})` : label;
}
