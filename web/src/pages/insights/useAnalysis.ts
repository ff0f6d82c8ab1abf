import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { useState } from "react";
import { api, type Query, type Reads, type WithRevision, withRevision } from "../../api/client";
import type { Result } from "../../api/request";
import { sourceOf } from "./source";

// useSetting keeps a setting of an analysis in the URL, so that it survives a drill-down and can be shared.
export function useSetting(name: string, initial = ""): [string, (value: string) => void] {
  const search = useSearch({ strict: false });
  const navigate = useNavigate();
  const set = (value: string) =>
    navigate({
      to: ".",
      search: (old: object) => ({ ...old, [name]: value === initial ? undefined : value }),
      replace: true,
      resetScroll: false,
    });
  return [String(search[name] ?? initial), set];
}

type AnalysisPath = { [Path in keyof Reads]: "as_of" extends keyof Query<Path> ? Path : never }[keyof Reads &
  `/analytics/${string}`];

// Settings allows text for each parameter, because settings come from the URL. The node validates them.
type Settings<Params> = { [Name in keyof Params]: Params[Name] | string };

// useAnalysis requests a path such as "/analytics/forecast" with the page's as-of date. An analysis reads many records,
// so it runs when its tab opens instead of after every change.
export function useAnalysis<Path extends AnalysisPath>(path: Path, settings: Settings<Query<Path>>) {
  const query: object = { as_of: useSetting("as_of")[0], ...settings };
  return useQuery({
    queryKey: ["analysis", path, query],
    queryFn: async ({ signal }) =>
      (await withRevision<unknown>(await api.getResponse<AnalysisPath>(path, { query, signal }))) as WithRevision<
        Result<Reads[Path]>
      >,
    placeholderData: keepPreviousData,
    staleTime: 0,
    refetchOnWindowFocus: false,
  });
}

// useSource returns the documents that the user has chosen, or else those of the latest result. An error keeps them, so
// that the filter that caused it can be corrected.
export function useSource(chosen: string, result?: { source?: string }) {
  const [latest, setLatest] = useState(result?.source);
  if (result && result.source !== latest) setLatest(result.source);
  return sourceOf({ source: chosen || latest });
}
