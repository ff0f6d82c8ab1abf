import { useQuery } from "@tanstack/react-query";
import { api, fetchPage } from "./client";
import type { Api } from "./types";

// A PersonMatch is a contact or lead that may belong to the data subject.
export type PersonMatch = Api["Person"];

export type ErasureOutcome = Api["ErasureOutcome"];

export type ErasureMatch = Api["ErasureMatch"];

export type PersonalData = Api["DisclosureExport"];

const recordRefs = (people: PersonMatch[]) => people.map((p) => `${p.entity}:${p.id}`);

export const findPeople = (q: string) => api.get("/privacy/find", { query: { q } });

// A Choice is what a user has decided in the preview of an erasure.
export type Choice = { select: string[]; exclude: string[] };

export const exportPerson = (people: PersonMatch[], choice?: Choice) =>
  api.get("/privacy/export", {
    query: {
      records: recordRefs(people).join(),
      select: choice?.select.join(),
      exclude: choice?.exclude.join(),
    },
  });

export const erasePerson = (people: PersonMatch[], options: Omit<Api["ErasureRequest"], "records">) =>
  api.post("/privacy/erase", { body: { records: recordRefs(people), reason: "", ...options } });

export const useErasures = () =>
  useQuery({
    queryKey: ["list", "erasure", "all"],
    queryFn: async ({ signal }) =>
      (await fetchPage("erasure", { filter: "part_of == null", sort: "-created_at", limit: 50 }, signal)).items,
  });

export const useReceipt = (id: string) =>
  useQuery({
    queryKey: ["list", "erasure", "receipt", id],
    queryFn: ({ signal }) => api.get("/privacy/receipt", { query: { id }, signal }),
    refetchInterval: (query) => (query.state.data?.pending ? 10_000 : false),
  });

export const useRetention = () =>
  useQuery({
    queryKey: ["list", "retention_rule", "due"],
    queryFn: async ({ signal }) => (await api.get("/privacy/retention", { signal })).items,
  });
