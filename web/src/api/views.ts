import { useMutation, useQuery } from "@tanstack/react-query";
import { ask, get } from "./client";
import { queries } from "./hooks";
import type { Api } from "./types";

// A View is a saved view: a list of an entity as somebody wants to see it again.
export type View = Api["View"];

const key = ["list", "saved_view", "views"];

export const useViews = () =>
  useQuery({
    queryKey: key,
    queryFn: async ({ signal }) => (await get("views", {}, signal)).items ?? [],
  });

const again = () => queries.invalidateQueries({ queryKey: key });

export const useSaveView = () =>
  useMutation({
    mutationFn: (view: Omit<View, "id" | "by">) => ask("POST", "views", { body: view }),
    onSuccess: again,
  });

export const useRemoveView = () =>
  useMutation({ mutationFn: (id: string) => ask("DELETE", `saved_view/${id}`), onSuccess: again });
