import { useMutation, useQuery } from "@tanstack/react-query";
import { ask, get } from "./client";
import { queries } from "./hooks";

const key = ["list", "favourite", "mine"];

export const useFavourites = () =>
  useQuery({
    queryKey: key,
    queryFn: async ({ signal }) => (await get("favourites", {}, signal)).items,
  });

// useFavour makes a record one of the user's favourites, or no longer.
export const useFavour = () =>
  useMutation({
    mutationFn: ({ entity, id, on }: { entity: string; id: string; on: boolean }) =>
      on ? ask("POST", "favourites", { body: { entity, record: id } }) : ask("DELETE", `favourites/${id}`),
    onSuccess: () => queries.invalidateQueries({ queryKey: key }),
  });
