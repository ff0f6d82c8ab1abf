import { useNavigate, useSearch } from "@tanstack/react-router";
import { useCallback, useMemo } from "react";

// A Look is what the address says of a list: which records, in which order, with which columns.
export interface Look {
  view: string; // id of the saved view that it began with
  filter: string; // in the language of filters
  sort: string; // "name,-close_date"
  fields: string; // columns; "": those that are remembered here
  q: string; // words that are looked for within the list
  board: string; // choice field by which the records stand in columns, or address by which on a map; "": a table
  sums: string; // field by whose values the records are added up; "": they are shown one by one
}

const empty: Look = { view: "", filter: "", sort: "", fields: "", q: "", board: "", sums: "" };

export type Change = (part: Partial<Look>, replace?: boolean) => void;

// useLook returns the look of this page and how to change it, which the back button takes back.
export function useLook(): [Look, Change] {
  const search = useSearch({ strict: false }) as Record<string, unknown>;
  const navigate = useNavigate();
  const text = JSON.stringify(search);
  const look = useMemo(() => lookOf(JSON.parse(text)), [text]);
  const change = useCallback<Change>(
    (part, replace = false) => {
      navigate({
        to: ".",
        search: ((old: Record<string, unknown>) => searchOf({ ...lookOf(old), ...part })) as never,
        replace,
        resetScroll: false,
      });
    },
    [navigate],
  );
  return [look, change];
}

function lookOf(search: Record<string, unknown>): Look {
  const look = { ...empty };
  for (const name of Object.keys(empty) as (keyof Look)[]) look[name] = String(search[name] ?? "");
  return look;
}

const searchOf = (look: Look) => Object.fromEntries(Object.entries(look).filter(([, text]) => text !== ""));
