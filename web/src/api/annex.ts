import { useQuery } from "@tanstack/react-query";
import { get } from "./client";
import type { Note } from "./records";

// An Attached is a file of a record.
export interface Attached {
  id: string;
  name: string;
  type: string;
  size: number; // bytes
  attached_at: string;
  attached_by: string;
  token: string;
}

// An Annex is what the page of any record shows beside its fields.
interface Annex {
  files: Attached[];
  attention: Note[];
}

const none: Annex = { files: [], attention: [] };

export const annexOf = (record: string) => ["list", "attention", "of", record];

// useAnnex has nothing until it is read: the page is there without it.
export function useAnnex(entity: string, id: string): Annex & { error: Error | null } {
  const { data = none, error } = useQuery({
    queryKey: annexOf(id),
    queryFn: ({ signal }) => get<Annex>(`${entity}/${id}/annex`, {}, signal),
    meta: { shows: ["file"] },
  });
  return { ...data, error };
}
