import { useMutation, useQuery } from "@tanstack/react-query";
import { useCallback } from "react";
import { notifySaveError } from "../ui/notifySaveError";
import { api } from "./client";
import { queryClient } from "./hooks";

// A BookmarkList is one of the user's personal lists of records.
type BookmarkList = "favorite" | "follow";

const keyOf = (list: BookmarkList) => ["list", list, "mine"];
const paths = { favorite: "/favorites", follow: "/follows" } as const;

export const useBookmarks = (list: BookmarkList) =>
  useQuery({
    queryKey: keyOf(list),
    queryFn: async ({ signal }) => (await api.get(paths[list], { signal })).items,
  });

// useBookmarked returns the IDs of an entity's records in a list, including a change that is being saved, and a
// function that adds or removes a record.
export function useBookmarked(list: BookmarkList, entity: string) {
  const { data } = useBookmarks(list);
  const { mutate, isPending, variables } = useMutation({
    mutationFn: ({ id, add }: { id: string; add: boolean }): Promise<unknown> =>
      add
        ? api.post(paths[list], { body: { entity, record: id } })
        : api.delete(`${paths[list]}/{entity}/{id}`, { path: { entity, id } }),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: keyOf(list) }),
    onError: notifySaveError,
  });
  const set = useCallback((id: string, add: boolean) => mutate({ id, add }), [mutate]);
  const ids = new Set(data?.filter((b) => b.entity === entity).map((b) => b.id));
  if (isPending) ids[variables.add ? "add" : "delete"](variables.id);
  return [ids, set] as const;
}
