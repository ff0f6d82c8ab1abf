import { useNavigate, useSearch } from "@tanstack/react-router";
import { useCallback, useMemo } from "react";
import { reportProperties, type SavedReport } from "../../api/reports";

type DraftParams = Partial<Record<(typeof reportProperties)[number], string>>;

export type UpdateDraft = (patch: Partial<SavedReport>) => void;

// useReportDraft returns the report being edited, a function that updates it, and whether it has unsaved
// changes. The changes are kept in the URL, so that a reload or the back button loses nothing.
export function useReportDraft(saved: SavedReport): [SavedReport, UpdateDraft, boolean] {
  const search = useSearch({ strict: false });
  const navigate = useNavigate();
  const searchJson = JSON.stringify(search);
  const draft = useMemo(() => applyChanges(saved, JSON.parse(searchJson)), [saved, searchJson]);
  const updateDraft = useCallback<UpdateDraft>(
    (patch) => {
      navigate({
        to: ".",
        search: (old: DraftParams) => {
          const next = { ...applyChanges(saved, old), ...patch };
          const changed = reportProperties.filter((f) => String(next[f] ?? "") !== String(saved[f] ?? ""));
          return Object.fromEntries(changed.map((f) => [f, String(next[f] ?? "")]));
        },
        replace: true,
        resetScroll: false,
      });
    },
    [navigate, saved],
  );
  return [draft, updateDraft, reportProperties.some((f) => f in search)];
}

function applyChanges(saved: SavedReport, params: DraftParams): SavedReport {
  const overrides = Object.fromEntries(
    reportProperties.filter((f) => f in params).map((f) => [f, String(params[f] ?? "")]),
  );
  const out = { ...saved, ...overrides } as SavedReport;
  return { ...out, limit: Number(out.limit) || undefined, top: Number(out.top) || undefined };
}
