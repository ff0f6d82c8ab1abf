import { useQuery } from "@tanstack/react-query";
import { api } from "./client";
import { queryClient } from "./hooks";

const queryKey = ["list", "notification_state", "settings"];

// useSubscriptions returns which notifications the user gets by email, and whether they have a calendar link.
export const useSubscriptions = () =>
  useQuery({ queryKey, queryFn: ({ signal }) => api.get("/notifications/settings", { signal }), staleTime: 0 });

export const reloadSubscriptions = () => queryClient.invalidateQueries({ queryKey });
