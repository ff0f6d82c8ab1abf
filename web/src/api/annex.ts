import { useQuery } from "@tanstack/react-query";
import { get } from "./client";
import type { Api } from "./types";

// An Attached is a file of a record.
export type Attached = Api["FileText"];

// An Annex is what the page of any record shows beside its fields.
type Annex = Api["Annex"];

const none: Annex = { files: [], attention: [] };

export const annexOf = (record: string) => ["list", "attention", "of", record];

// useAnnex has nothing until it is read: the page is there without it.
export function useAnnex(entity: string, id: string): Annex & { error: Error | null } {
  const { data = none, error } = useQuery({
    queryKey: annexOf(id),
    queryFn: ({ signal }) => get(`${entity}/${id}/annex`, {}, signal),
    meta: { shows: ["file"] },
  });
  return { ...data, error };
}
