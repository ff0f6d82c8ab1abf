import { i18n } from "@lingui/core";
import type { Api } from "../../api/types";
import { formatDateTime } from "../../ui/format";

export type LogCoverage = NonNullable<Api["AuditEventList"]["logs"]>[number];

// describeCoverage says how much of another node's audit log head office has.
export function describeCoverage({ site, node, complete_until: until, missing, forked, gaps }: LogCoverage): string {
  return [
    until
      ? i18n.t("{site} (node {node}): complete up to {time}.", { site, node, time: formatDateTime(until, "medium") })
      : i18n.t("{site} (node {node}): nothing received yet.", { site, node }),
    ...(gaps ?? []).map((gap) =>
      i18n.t("Any events between {from} and {to} were lost with its disk.", {
        from: formatDateTime(gap.from, "medium"),
        to: formatDateTime(gap.to, "medium"),
      }),
    ),
    missing && i18n.t("Earlier events that are missing: {missing, number}.", { missing }),
    forked && i18n.t("This log has several versions, for example because a disk was restored. All are included."),
  ]
    .filter(Boolean)
    .join(" ");
}
