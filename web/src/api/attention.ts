import { useMutation, useQuery } from "@tanstack/react-query";
import { ask, get, Problem, page } from "./client";
import { queries } from "./hooks";
import type { Api, Item } from "./types";

export type Side = Api["CrmSide"];

export type Op = Api["CrmOpText"];

export type Take = Api["Resolution"]["take"];

// An Attention is an edit, or something that a node has noticed, which a person must see.
export type Attention = Api["Attention"];

export type Work = Api["Duty"];

// The keys begin as those of lists do, so that the node's word of a change refreshes them.
export const useAttention = () =>
  useQuery({
    queryKey: ["list", "attention"],
    queryFn: ({ signal }) => get("attention", { limit: 100 }, signal),
  });

const warning = 3_600_000; // milliseconds before a case is late

// useDue gives the cases and tasks whose time is over, and the cases whose time soon is.
export const useDue = () =>
  useQuery({
    queryKey: ["list", "case", "late"],
    queryFn: async ({ signal }) => {
      const { items } = await get("agenda", {}, signal);
      return items.filter((w) => w.late || (w.entity === "case" && Date.parse(w.by) - Date.now() < warning));
    },
    meta: { shows: ["activity"] },
    refetchInterval: 60_000, // time passes without a change
  });

export const useFinish = () =>
  useMutation({
    mutationFn: (activity: string) => ask("PATCH", `activity/${activity}`, { body: { done: true } }),
    onSuccess: () => queries.invalidateQueries({ queryKey: ["list", "case", "late"] }),
  });

export const useWaitingOrders = () =>
  useQuery({
    queryKey: ["list", "order", "waiting"],
    queryFn: async ({ signal }) =>
      (await page("order", { filter: 'approval == "waiting" && status != "cancelled"', expand: "account" }, signal))
        .items,
  });

// A Resolution settles some items in one way; with apply, other values may be given.
interface Resolution {
  ids: string[];
  take: Take;
  fields?: Record<string, unknown>;
}

export const useResolve = () =>
  useMutation({
    mutationFn: async ({ ids, take, fields }: Resolution) => {
      for (const id of ids) await ask("POST", `attention/${id}/resolve`, { body: { take, ...(fields && { fields }) } });
    },
    onSettled: () => queries.invalidateQueries({ queryKey: ["list", "attention"] }),
  });

// useEmergencies gives the emergencies that somebody asks for and nobody has approved.
export const useEmergencies = () =>
  useQuery({
    queryKey: ["list", "emergency", "asked"],
    queryFn: async ({ signal }) => {
      try {
        const filter = `approved_by == null && alone != true && until > timestamp("${new Date().toISOString()}")`;
        return (await page("emergency", { filter }, signal)).items;
      } catch (error) {
        if (error instanceof Problem && error.status === 404) return []; // they are not for everybody's eyes
        throw error;
      }
    },
    refetchInterval: 60_000,
  });

export const useTurnEmergency = () =>
  useMutation({
    mutationFn: ({ id, verb }: { id: string; verb: "approve" | "end" }) =>
      ask("POST", `emergencies/${id}/${verb}`, { body: {} }),
    onSettled: () => queries.invalidateQueries({ queryKey: ["list", "emergency"] }),
  });

export const useAnswerOrder = () =>
  useMutation({
    mutationFn: ({ order, approval, reason }: { order: Item; approval: "approved" | "refused"; reason: string }) =>
      ask("PATCH", `order/${order.id}`, { body: { approval, approval_reason: reason || null } }),
    onSettled: () => queries.invalidateQueries({ queryKey: ["list", "order"] }),
  });
