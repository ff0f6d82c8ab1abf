import { keepPreviousData, queryOptions, useInfiniteQuery, useQueries, useQuery } from "@tanstack/react-query";
import { useCallback, useMemo, useState } from "react";
import { allOf } from "../ui/filter/text";
import { api, fetchPage } from "./client";
import type { Api, Item, Page } from "./types";

export interface ListParams {
  entity: string;
  filter: string;
  sort: string;
  fields: string; // comma-separated names
}

const firstPageSize = 100;
const laterPageSize = 500;

// useRecordsPerChoice fetches the first records for each value of a choice field.
export const useRecordsPerChoice = ({ entity, ...params }: ListParams, choiceField: string) =>
  useQuery({
    queryKey: ["list", entity, params, choiceField],
    queryFn: ({ signal }) => fetchPage(entity, { ...params, expand: "*", per: choiceField, limit: 20 }, signal),
    placeholderData: keepPreviousData,
  });

// listItemQuery fetches one record of a list by ID. The result is empty if the record does not match the
// filter.
export const listItemQuery = ({ entity, ...params }: ListParams, id: string) =>
  queryOptions({
    queryKey: ["list", entity, params, "one", id],
    queryFn: ({ signal }) =>
      fetchPage(entity, { ...params, filter: allOf(params.filter, `id == "${id}"`), expand: "*" }, signal),
  });

// useRecords fetches a list page by page, including the titles of linked records.
export const useRecords = ({ entity, ...params }: ListParams, enabled = true, initialLimit = firstPageSize) =>
  useInfiniteQuery({
    queryKey: ["list", entity, params],
    queryFn: ({ pageParam, signal }) =>
      fetchPage(
        entity,
        { ...params, expand: "*", limit: pageParam ? laterPageSize : initialLimit, cursor: pageParam || undefined },
        signal,
      ),
    initialPageParam: "",
    getNextPageParam: (lastPage: Page) => lastPage.next,
    placeholderData: keepPreviousData,
    enabled,
  });

const pageQuery = ({ entity, ...params }: ListParams, pageIndex: number) =>
  queryOptions({
    queryKey: ["list", entity, params, pageIndex],
    queryFn: ({ signal }) =>
      fetchPage(
        entity,
        { ...params, expand: "*", limit: firstPageSize, offset: pageIndex * firstPageSize || undefined },
        signal,
      ),
  });

// Rows holds the loaded records of a list by row index.
export interface Rows {
  items: Map<number, Item>;
  count: number; // total number of rows, or the number loaded so far if the total is not known yet
  show: (first: number, last: number) => void; // loads the rows in this index range, if necessary
}

// useRows fetches the first page of a list and the pages that are visible. If the first page does not
// include the total number of rows, it requests the total separately.
export function useRows(params: ListParams) {
  const list = JSON.stringify(params);
  const [visiblePages, setVisiblePages] = useState({ list, from: 0, to: 0 }); // the range of visible page numbers
  const { from, to } = visiblePages.list === list ? visiblePages : { from: 0, to: 0 };
  const firstLaterPage = Math.max(from, 1);
  const first = useQuery({ ...pageQuery(params, 0), placeholderData: keepPreviousData });
  const needsCountQuery = first.data?.count === undefined && first.isSuccess && !first.isPlaceholderData;
  const report = useReport({ entity: params.entity, filter: params.filter, measure: "count" }, needsCountQuery);
  const count = first.data?.count ?? (report.data?.totals[0] as number | undefined);
  const laterPages = useQueries({
    queries: Array.from({ length: Math.max(to - firstLaterPage + 1, 0) }, (_, i) =>
      pageQuery(params, firstLaterPage + i),
    ),
    combine: combinePages,
  });
  const items = useMemo(() => {
    const byIndex = new Map(first.data?.items.entries());
    for (const [i, pageData] of laterPages.entries()) {
      for (const [k, item] of (pageData?.items ?? []).entries())
        byIndex.set((firstLaterPage + i) * firstPageSize + k, item);
    }
    return byIndex;
  }, [first.data, laterPages, firstLaterPage]);
  const show = useCallback(
    (firstRow: number, lastRow: number) => {
      const [from, to] = [Math.floor(firstRow / firstPageSize), Math.floor(lastRow / firstPageSize)];
      setVisiblePages((old) => (old.list === list && old.from === from && old.to === to ? old : { list, from, to }));
    },
    [list],
  );
  const counted = first.data?.count !== undefined || !report.isPlaceholderData; // false while count still belongs to the previous filter
  return { first, count, counted, rows: { items, count: count ?? items.size, show } satisfies Rows };
}

const combinePages = (results: { data?: Page }[]) => results.map((r) => r.data);

export type Report = Pick<Api["ReportResult"], "columns" | "rows" | "totals">;

// useReport counts or sums the records of an entity; see /api/v1/reports.
export const useReport = (
  params: { entity: string; filter: string; group?: string; measure: string; currency?: string; expand?: "*" },
  enabled = true,
) =>
  useQuery({
    queryKey: ["list", params.entity, "report", params],
    queryFn: ({ signal }) => api.get("/reports", { query: params, signal }),
    meta: { aggregate: true }, // see PageCoverage
    placeholderData: keepPreviousData,
    enabled,
  });
