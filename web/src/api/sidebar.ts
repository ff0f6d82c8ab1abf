import { useQuery } from "@tanstack/react-query";
import { api } from "./client";
import type { Api } from "./types";

// An Attachment is a file attached to a record.
export type Attachment = Api["Attachment"];

// SidebarData holds the attachments and review items shown next to a record's fields.
type SidebarData = Api["RecordSidebar"];

const emptySidebar: SidebarData = { files: [], reviews: [], can_edit: true };

export const sidebarKey = (entity: string, id: string) => ["list", "review", "of", entity, id];

// pollTransfers returns the refetch interval of a list of files, because transfers produce no change events.
export const pollTransfers = (files: Attachment[] = []) => files.some((file) => file.state !== "available") && 5000;

// useSidebar returns empty lists while loading, so the page can render without waiting for it.
export function useSidebar(entity: string, id: string): SidebarData & { error: Error | null; isPending: boolean } {
  const {
    data = emptySidebar,
    error,
    isPending,
  } = useQuery({
    queryKey: sidebarKey(entity, id),
    queryFn: ({ signal }) => api.get("/{entity}/{id}/sidebar", { path: { entity, id }, signal }),
    meta: { dependsOn: ["file", id] }, // the record may have moved to another territory
    refetchInterval: (query) => pollTransfers(query.state.data?.files),
  });
  return { ...data, error, isPending };
}
