import { useQuery } from "@tanstack/react-query";
import { api } from "./client";
import type { Api } from "./types";

// A Delegation lists the roles and users that a site manager may manage, or the roles that an administrator may delegate.
export type Delegation = Api["Delegation"];

export const useDelegation = () =>
  useQuery({ queryKey: ["list", "user", "delegation"], queryFn: ({ signal }) => api.get("/delegation", { signal }) });
