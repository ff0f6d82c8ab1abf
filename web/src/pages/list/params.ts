import { useNavigate, useSearch } from "@tanstack/react-router";
import { useCallback, useMemo } from "react";

// ListParams is the state of a list in the URL: its filter, sort order and columns.
export interface ListParams {
  view: string; // ID of the ready-made view that applies, or of the saved view that the list started from
  filter: string; // filter expression
  sort: string; // sort keys, such as "name,-close_date"
  fields: string; // comma-separated columns; "" uses those stored in this browser
  q: string; // quick search text
  board: string; // choice field for a board, or address field for a map; "" for a table
  pipeline?: string; // the pipeline that a board of stages shows; by default one that has records
  group: string; // field to group the rows of a table by
}

const emptyParams: ListParams = {
  view: "",
  filter: "",
  sort: "",
  fields: "",
  q: "",
  board: "",
  group: "",
  pipeline: "",
};

export type UpdateParams = (patch: Partial<ListParams>, replace?: boolean) => void;

// useListParams returns the list's URL state and a function that changes it. Unless replace is true, a
// change adds a history entry, so the browser's back button reverts it.
export function useListParams(): [ListParams, UpdateParams] {
  const search = useSearch({ strict: false });
  const navigate = useNavigate();
  const text = JSON.stringify(search);
  const params = useMemo(() => parseParams(JSON.parse(text)), [text]);
  const updateParams = useCallback<UpdateParams>(
    (patch, replace = false) => {
      navigate({
        to: ".",
        search: (old: Record<string, unknown>) => toSearchParams({ ...parseParams(old), ...patch }),
        replace,
        resetScroll: false,
      });
    },
    [navigate],
  );
  return [params, updateParams];
}

function parseParams(search: Record<string, unknown>): ListParams {
  const params = { ...emptyParams };
  for (const name of Object.keys(emptyParams) as (keyof ListParams)[]) params[name] = String(search[name] ?? "");
  return params;
}

const toSearchParams = (params: ListParams) =>
  Object.fromEntries(Object.entries(params).filter(([, text]) => text !== ""));
