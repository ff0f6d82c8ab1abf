import { useQuery } from "@tanstack/react-query";
import { api } from "./client";
import type { Api } from "./types";

export type Plugin = Api["Plugin"];

export const installedPluginsKey = ["plugins", "installed"];

// useInstalledPlugins returns this node's plug-ins. Live updates do not cover them, so they can be maxAge ms old.
export const useInstalledPlugins = (maxAge = 60_000) =>
  useQuery({
    queryKey: installedPluginsKey,
    queryFn: async ({ signal }) => (await api.get("/plugins", { signal })).items,
    staleTime: maxAge,
  });
