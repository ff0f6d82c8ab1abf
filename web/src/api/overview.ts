import { useQuery } from "@tanstack/react-query";
import { get } from "./client";
import type { Api, Item } from "./types";

export type Section<T = Item> = Omit<Api["ItemSection"], "items"> & { items: T[] };

export type Ordered = Api["OrderText"];

// An Overview is all that somebody on the phone with a customer needs.
export type Overview = Api["Overview"];

export const useOverview = (entity: "account" | "contact", id: string, limit: number) =>
  useQuery({
    queryKey: ["item", entity, id, "overview", limit],
    queryFn: ({ signal }) => get(`${entity}/${id}/overview`, { limit }, signal),
    placeholderData: (old) => old,
    meta: {
      shows: ["contact", "opportunity", "order", "invoice", "case", "feedback", "activity", "shipment", "payment"],
    },
  });
