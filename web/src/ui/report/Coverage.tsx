import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import { notifyManager, useQueryClient } from "@tanstack/react-query";
import { useCallback, useSyncExternalStore } from "react";
import type { Api } from "../../api/types";

type Aggregate = { coverage?: Api["Coverage"] };

// coverageText says which records a result covers. It is "" if the result covers all.
export function coverageText(result?: Aggregate): string {
  const { territories, limited_by, owners } = result?.coverage ?? {};
  const nameOf = ({ code, name }: Api["CoveredTerritory"]) =>
    code === "headoffice" ? i18n.t("Head office") : code === "shared" ? i18n.t("Shared") : name;
  return [
    territories && i18n.t("Covers only these territories: {names}.", { names: territories.map(nameOf).join(", ") }),
    limited_by === "role" &&
      i18n.t("Elsewhere, it covers only your and your team’s records, and those shared with you."),
    owners === "team" && i18n.t("Covers only your and your team’s records, and those shared with you."),
    owners === "own" && i18n.t("Covers only your records, and those shared with you."),
  ]
    .filter(Boolean)
    .join(" ");
}

// BasisNote says what numbers are based on. It renders nothing without a text.
export const BasisNote = ({ text }: { text?: string }) =>
  text ? (
    <Text size="xs" c="dimmed">
      {text}
    </Text>
  ) : null;

// PageCoverage states the coverage of all totals that the page has loaded with useReport or useTotals, so that a board,
// footer or tile need not state its own.
export function PageCoverage() {
  const cache = useQueryClient().getQueryCache();
  const subscribe = useCallback((notify: () => void) => cache.subscribe(notifyManager.batchCalls(notify)), [cache]);
  const text = useSyncExternalStore(subscribe, () => {
    const reports = cache.getAll().filter((q) => q.meta?.aggregate && q.isActive());
    // An observer keeps the previous result while the next one loads.
    const texts = reports.map((q) => coverageText(q.observers[0]?.getCurrentResult().data));
    return [...new Set(texts)].join(" ").trim();
  });
  return <BasisNote text={text} />;
}
