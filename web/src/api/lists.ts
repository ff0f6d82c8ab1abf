import { keepPreviousData, queryOptions, useInfiniteQuery, useQueries, useQuery } from "@tanstack/react-query";
import { useCallback, useMemo, useState } from "react";
import { all } from "../ui/filter/text";
import { get, page } from "./client";
import type { Api, Item, Page } from "./types";

export interface Asked {
  entity: string;
  filter: string;
  sort: string;
  fields: string; // names, joined by a comma
}

const firstPage = 100;
const laterPage = 500;

// useEach reads the first records with each value of a choice field.
export const useEach = ({ entity, ...asked }: Asked, each: string) =>
  useQuery({
    queryKey: ["list", entity, asked, each],
    queryFn: ({ signal }) => page(entity, { ...asked, expand: "*", each, limit: 20 }, signal),
    placeholderData: keepPreviousData,
  });

// oneOf reads one record of a list, wherever in it it stands; none if it is not in it.
export const oneOf = ({ entity, ...asked }: Asked, id: string) =>
  queryOptions({
    queryKey: ["list", entity, asked, "one", id],
    queryFn: ({ signal }) =>
      page(entity, { ...asked, filter: all(asked.filter, `id == "${id}"`), expand: "*" }, signal),
  });

// useRecords reads a list page by page, linked records with their titles.
export const useRecords = ({ entity, ...asked }: Asked, enabled = true, first = firstPage) =>
  useInfiniteQuery({
    queryKey: ["list", entity, asked],
    queryFn: ({ pageParam, signal }) =>
      page(
        entity,
        { ...asked, expand: "*", limit: pageParam ? laterPage : first, cursor: pageParam || undefined },
        signal,
      ),
    initialPageParam: "",
    getNextPageParam: (last: Page) => last.next,
    placeholderData: keepPreviousData,
    enabled,
  });

const pageOf = ({ entity, ...asked }: Asked, n: number) =>
  queryOptions({
    queryKey: ["list", entity, asked, n],
    queryFn: ({ signal }) =>
      page(entity, { ...asked, expand: "*", limit: firstPage, offset: n * firstPage || undefined }, signal),
  });

// Rows are the records of a list by their place in it, as far as they were in view.
export interface Rows {
  items: Map<number, Item>;
  count: number; // of places, as far as that is known
  show: (first: number, last: number) => void; // has these read, if they are not there
}

// useRows reads the parts of a list that are in view, wherever in it they are, and counts it where the
// first page does not tell how long it is.
export function useRows(asked: Asked) {
  const list = JSON.stringify(asked);
  const [view, setView] = useState({ list, from: 0, to: 0 }); // pages
  const { from, to } = view.list === list ? view : { from: 0, to: 0 };
  const next = Math.max(from, 1);
  const first = useQuery({ ...pageOf(asked, 0), placeholderData: keepPreviousData });
  const counting = first.data?.count === undefined && first.isSuccess && !first.isPlaceholderData;
  const report = useReport({ entity: asked.entity, filter: asked.filter, measure: "count" }, counting);
  const count = first.data?.count ?? (report.data?.totals[0] as number | undefined);
  const later = useQueries({
    queries: Array.from({ length: Math.max(to - next + 1, 0) }, (_, i) => pageOf(asked, next + i)),
    combine: pagesOf,
  });
  const items = useMemo(() => {
    const placed = new Map(first.data?.items.entries());
    for (const [i, read] of later.entries()) {
      for (const [k, item] of (read?.items ?? []).entries()) placed.set((next + i) * firstPage + k, item);
    }
    return placed;
  }, [first.data, later, next]);
  const show = useCallback(
    (a: number, b: number) => {
      const [from, to] = [Math.floor(a / firstPage), Math.floor(b / firstPage)];
      setView((old) => (old.list === list && old.from === from && old.to === to ? old : { list, from, to }));
    },
    [list],
  );
  const counted = first.data?.count !== undefined || !report.isPlaceholderData; // else count is of the filter before
  return { first, count, counted, rows: { items, count: count ?? items.size, show } satisfies Rows };
}

const pagesOf = (results: { data?: Page }[]) => results.map((r) => r.data);

export type Report = Pick<Api["ReportText"], "columns" | "rows" | "totals">;

// useReport counts and adds up records of an entity; see /api/v1/reports.
export const useReport = (asked: { entity: string; filter: string; group?: string; measure: string }, enabled = true) =>
  useQuery({
    queryKey: ["list", asked.entity, "report", asked],
    queryFn: ({ signal }) => get("reports", asked, signal),
    placeholderData: keepPreviousData,
    enabled,
  });
