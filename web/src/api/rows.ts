import { keepPreviousData, queryOptions, type UseQueryResult, useQueries, useQuery } from "@tanstack/react-query";
import { useCallback, useMemo, useState } from "react";
import { fetchPage } from "./client";
import { type ListParams, useReport } from "./lists";
import type { Item, Page } from "./types";

const pageSize = 40; // about two screens: every fetched record counts against the user's read quota

const pageQuery = ({ entity, ...params }: ListParams, pageIndex: number) =>
  queryOptions({
    queryKey: ["list", entity, params, pageIndex],
    queryFn: ({ signal }) =>
      fetchPage(entity, { ...params, expand: "*", limit: pageSize, offset: pageIndex * pageSize || undefined }, signal),
  });

// Rows holds the loaded records of a list by row index.
export interface Rows {
  items: Map<number, Item>;
  count: number; // total number of rows, or the number loaded so far if the total is not known yet
  show: (first: number, last: number) => void; // loads the rows in this index range, if necessary
}

// useRows fetches the first page of a list and the pages that are visible. If the first page does not
// include the total number of rows, it requests the total separately. failed lists the later pages that did not load.
export function useRows(params: ListParams) {
  const list = JSON.stringify(params);
  const [visiblePages, setVisiblePages] = useState({ list, from: 0, to: 0 }); // the range of visible page numbers
  const { from, to } = visiblePages.list === list ? visiblePages : { from: 0, to: 0 };
  const firstLaterPage = Math.max(from, 1);
  const first = useQuery({ ...pageQuery(params, 0), placeholderData: keepPreviousData });
  const needsCountQuery = first.data?.count === undefined && first.isSuccess && !first.isPlaceholderData;
  const report = useReport({ entity: params.entity, filter: params.filter, measure: "count" }, needsCountQuery);
  const count = first.data?.count ?? (report.data?.totals[0] as number | undefined);
  const { laterPages, failed } = useQueries({
    queries: Array.from({ length: Math.max(to - firstLaterPage + 1, 0) }, (_, i) =>
      pageQuery(params, firstLaterPage + i),
    ),
    combine: combinePages,
  });
  const items = useMemo(() => {
    const byIndex = new Map(first.data?.items.entries());
    for (const [i, pageData] of laterPages.entries()) {
      for (const [k, item] of (pageData?.items ?? []).entries()) byIndex.set((firstLaterPage + i) * pageSize + k, item);
    }
    return byIndex;
  }, [first.data, laterPages, firstLaterPage]);
  const show = useCallback(
    (firstRow: number, lastRow: number) => {
      const [from, to] = [Math.floor(firstRow / pageSize), Math.floor(lastRow / pageSize)];
      setVisiblePages((old) => (old.list === list && old.from === from && old.to === to ? old : { list, from, to }));
    },
    [list],
  );
  const counted = first.data?.count !== undefined || !report.isPlaceholderData; // false while count still belongs to the previous filter
  return { first, count, counted, failed, rows: { items, count: count ?? items.size, show } satisfies Rows };
}

const combinePages = (results: UseQueryResult<Page>[]) => ({
  laterPages: results.map((r) => r.data),
  failed: results.flatMap(({ error, refetch }) => (error ? [{ error, refetch }] : [])),
});
