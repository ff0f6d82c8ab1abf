import { useQuery } from "@tanstack/react-query";
import { api } from "./client";
import type { Api, Item } from "./types";

export type Section<T = Item> = Omit<Api["RecordSection"], "items"> & { items: T[] };

export type OrderSummary = Api["OrderDetails"];

// An Overview is a customer summary for use during a call.
export type Overview = Api["Overview"];

export const useOverview = (entity: "account" | "contact", id: string, limit: number) =>
  useQuery({
    queryKey: ["item", entity, id, "overview", limit],
    queryFn: ({ signal }) => api.get(`/${entity}/{id}/overview`, { path: { id }, query: { limit }, signal }),
    placeholderData: (old) => old,
    meta: {
      dependsOn: ["contact", "opportunity", "order", "invoice", "case", "feedback", "activity", "shipment", "payment"],
    },
  });
