import { useQuery } from "@tanstack/react-query";
import { api, fetchPage } from "../../api/client";
import { queryClient } from "../../api/hooks";
import type { Item } from "../../api/types";

export const refreshCampaign = () => queryClient.invalidateQueries({ queryKey: ["item", "campaign"] });

export const useAudience = ({ id, audience, filter, exclude, purpose, started_at }: Item) =>
  useQuery({
    queryKey: ["campaign audience", id, audience, filter, exclude, purpose],
    queryFn: ({ signal }) => api.get("/campaign/{id}/audience", { path: { id }, signal }),
    enabled: !started_at,
    staleTime: 0,
  });

// useResults polls, because every batch changes members and each request reads all of them.
export const useResults = ({ id, status }: Item) =>
  useQuery({
    queryKey: ["item", "campaign", id, "results"],
    queryFn: ({ signal }) => api.get("/campaign/{id}/results", { path: { id }, signal }),
    staleTime: 0,
    refetchInterval: ({ state }) => Math.max(status === "sending" ? 2_000 : 30_000, (state.data?.members ?? 0) / 2),
  });

// useTemplateNames returns the names of the templates that suit contacts or leads.
export const useTemplateNames = (entity: string) =>
  useQuery({
    queryKey: ["list", "message_template", "names", entity],
    queryFn: async ({ signal }) => {
      const filter = `entity == null || entity == "${entity}"`;
      const page = await fetchPage("message_template", { filter, fields: "name", sort: "name", limit: 1000 }, signal);
      return [...new Set(page.items.map((t) => String(t.name)))];
    },
  });
