import { useMutation, useQuery } from "@tanstack/react-query";
import { api } from "./client";
import { queryClient } from "./hooks";
import type { Api } from "./types";

// A View is a saved view: the filter, sort order and columns of a list.
export type View = Api["View"];

const viewsKey = ["list", "saved_view", "views"];

export const useViews = () =>
  useQuery({
    queryKey: viewsKey,
    queryFn: async ({ signal }) => (await api.get("/views", { signal })).items ?? [],
  });

const invalidateViews = () => queryClient.invalidateQueries({ queryKey: viewsKey });

export const useSaveView = () =>
  useMutation({
    mutationFn: (view: Omit<View, "id" | "owner">) => api.post("/views", { body: view }),
    onSuccess: invalidateViews,
  });

export const useRemoveView = () =>
  useMutation({
    mutationFn: (id: string) => api.delete("/{entity}/{id}", { path: { entity: "saved_view", id } }),
    onSuccess: invalidateViews,
  });
