import { useQuery } from "@tanstack/react-query";
import { api } from "./client";
import type { Api, Item } from "./types";

export type Section<T = Item> = Omit<Api["RecordSection"], "items"> & { items: T[] };

export type OrderSummary = Api["OrderDetails"];

// An Overview is a customer summary for use during a call.
export type Overview = Api["Overview"];

const purchasesOf = (o: Overview) => JSON.stringify([o.orders, o.invoices, o.balance]);

// useOverview also refetches the queries under the key ["purchases", id] when the customer's orders or invoices change.
// A change event does not say whose they are.
export const useOverview = (entity: "account" | "contact", id: string, limit: number) =>
  useQuery({
    queryKey: ["item", entity, id, "overview", limit],
    queryFn: async ({ signal, client, queryKey }) => {
      const overview = await api.get(`/${entity}/{id}/overview`, { path: { id }, query: { limit }, signal });
      const old = client.getQueryData<Overview>(queryKey);
      if (old && purchasesOf(old) !== purchasesOf(overview)) client.invalidateQueries({ queryKey: ["purchases", id] });
      return overview;
    },
    placeholderData: (old) => old,
    meta: {
      dependsOn: ["contact", "opportunity", "order", "invoice", "case", "feedback", "activity", "shipment", "payment"],
    },
  });
