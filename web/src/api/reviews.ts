import { keepPreviousData, useInfiniteQuery, useMutation, useQuery } from "@tanstack/react-query";
import { api, fetchPage, Problem } from "./client";
import { queryClient } from "./hooks";
import type { Api } from "./types";

export type ReviewValue = Api["ReviewValue"];

export type Op = Api["CrmOpJSON"];

export type ReviewAction = Api["ResolveRequest"]["action"];

// A ReviewItem is an edit or an alert that a person needs to review.
export type ReviewItem = Api["ReviewItem"];

export type RelatedRecord = Api["RelatedRecord"];

export type AgendaItem = Api["AgendaItem"];

type TextFilter = "kind" | "entity" | "record" | "field" | "site" | "user" | "since" | "until";

export type ReviewFilter = Partial<Record<TextFilter, string>> & { money?: boolean };

// headOffice is the site of a value that was entered at any master.
export const headOffice = "headoffice";

export const reviewPageSize = 25;

// Query keys start with "list" so that live updates refresh them.
export const useReviewItems = (filter: ReviewFilter, cursor?: string) =>
  useQuery({
    queryKey: ["list", "review", "page", filter, cursor],
    queryFn: ({ signal }) => api.get("/reviews", { query: { ...filter, cursor, limit: reviewPageSize }, signal }),
    meta: {
      minAgeMs: 2000,
      dependsOn: (entity: string, page?: Api["ReviewItemList"]) => page?.items.some((item) => item.entity === entity),
    },
  });

export const useReviewSummary = (filter: ReviewFilter) =>
  useQuery({
    queryKey: ["list", "review", "summary", filter],
    queryFn: ({ signal }) => api.get("/reviews/summary", { query: filter, signal }),
    placeholderData: keepPreviousData,
    meta: { minAgeMs: 2000, dependsOn: ["order"] },
  });

// useReviewValues returns an item's values other than the current one, latest first.
export const useReviewValues = (id: string, enabled: boolean) =>
  useInfiniteQuery({
    queryKey: ["list", "review", "values", id],
    queryFn: ({ pageParam, signal }) =>
      api.get("/reviews/{id}/values", { path: { id }, query: { cursor: pageParam }, signal }),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: (page) => page.next,
    enabled,
  });

const dueSoonMs = 3_600_000; // a case counts as due soon this long before its deadline

// useDueItems returns overdue cases and tasks, and cases that are due within the hour.
export const useDueItems = () =>
  useQuery({
    queryKey: ["list", "case", "late"],
    queryFn: async ({ signal }) => {
      const { items } = await api.get("/agenda", { signal });
      return items.filter(
        (item) => item.overdue || (item.entity === "case" && Date.parse(item.due) - Date.now() < dueSoonMs),
      );
    },
    meta: { dependsOn: ["activity"] },
    refetchInterval: 60_000, // items become overdue without any change event
  });

export const useCompleteActivity = () =>
  useMutation({
    mutationFn: (activity: string) =>
      api.patch("/{entity}/{id}", { path: { entity: "activity", id: activity }, body: { done: true } }),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["list", "case", "late"] }),
  });

export const useOrdersAwaitingApproval = () =>
  useQuery({
    queryKey: ["list", "order", "waiting"],
    queryFn: async ({ signal }) =>
      (
        await fetchPage(
          "order",
          { filter: 'approval == "waiting" && status != "cancelled"', expand: "account" },
          signal,
        )
      ).items,
  });

type Values = Record<string, unknown>;

export const useResolveReview = (id: string) =>
  useMutation({
    mutationFn: (
      body: Omit<Api["ResolveRequest"], "fields" | "rows"> & { fields?: Values; rows?: Record<string, Values> },
    ) => api.post("/reviews/{id}/resolve", { path: { id }, body }),
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["list", "review"] }),
  });

// usePendingBreakGlass returns the break-glass requests that are waiting for approval.
export const usePendingBreakGlass = () =>
  useQuery({
    queryKey: ["list", "break_glass", "requested"],
    queryFn: async ({ signal }) => {
      try {
        const filter = `approved_by == null && unapproved != true && until > timestamp("${new Date().toISOString()}")`;
        return (await fetchPage("break_glass", { filter }, signal)).items;
      } catch (error) {
        if (error instanceof Problem && error.status === 404) return []; // the user has no permission to list them
        throw error;
      }
    },
    refetchInterval: 60_000,
  });

export const useBreakGlassAction = () =>
  useMutation({
    mutationFn: ({ id, verb }: { id: string; verb: "approve" | "end" }) =>
      api.post(`/break-glass/{id}/${verb}`, { path: { id } }),
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["list", "break_glass"] }),
  });

// useOrderApproval decides on an order, unless its shortfall is no longer the one that the user saw.
export const useOrderApproval = (id: string) =>
  useMutation({
    mutationFn: (body: Api["OrderApprovalRequest"]) => api.post("/order/{id}/approval", { path: { id }, body }),
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["list", "order"] }),
  });
