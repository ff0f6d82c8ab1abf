import { useQuery } from "@tanstack/react-query";
import { fetchPage } from "../../api/client";
import type { Entity, Item } from "../../api/types";

// lineEntityOf returns the entity that holds the lines of a document entity.
export const lineEntityOf = (entities: Entity[], document: string): Entity | undefined =>
  entities.find((e) => e.owned && e.parent === document && e.name === `${document}_line`);

// childrenQuery fetches the records of an entity that link to a document, in the order of their line numbers if any.
export const childrenQuery = (entity: string, document: string, id: string) => ({
  queryKey: ["list", entity, "children", document, id],
  queryFn: async ({ signal }: { signal: AbortSignal }): Promise<Item[]> => {
    const page = await fetchPage(entity, { filter: `${document} == "${id}"`, limit: 1000, expand: "*" }, signal);
    return page.items.toSorted((a, b) => Number(a.line_number ?? 1e9) - Number(b.line_number ?? 1e9));
  },
});

export const useChildren = (entity: string, document: string, id: string, enabled = true) =>
  useQuery({ ...childrenQuery(entity, document, id), enabled });
