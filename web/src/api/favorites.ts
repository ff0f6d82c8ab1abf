import { useMutation, useQuery } from "@tanstack/react-query";
import { callApi, get } from "./client";
import { queryClient } from "./hooks";

const favoritesKey = ["list", "favorite", "mine"];

export const useFavorites = () =>
  useQuery({
    queryKey: favoritesKey,
    queryFn: async ({ signal }) => (await get("favorites", {}, signal)).items,
  });

// useSetFavorite adds a record to the user's favorites or removes it.
export const useSetFavorite = () =>
  useMutation({
    mutationFn: ({ entity, id, favorite }: { entity: string; id: string; favorite: boolean }) =>
      favorite
        ? callApi("POST", "favorites", { body: { entity, record: id } })
        : callApi("DELETE", `favorites/${entity}/${id}`),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: favoritesKey }),
  });
