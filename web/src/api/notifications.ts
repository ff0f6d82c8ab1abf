import { useMutation, useQuery } from "@tanstack/react-query";
import { api } from "./client";
import { queryClient } from "./hooks";
import type { Api } from "./types";

export type Notification = Api["Notification"];
export type Update = Api["Update"];

// Notifications are polled, because reminders become due without any record changing.
const pollMs = 30_000;

export const useUnreadCount = () =>
  useQuery({
    queryKey: ["list", "notification_state", "count"],
    queryFn: async ({ signal }) => (await api.get("/notifications/count", { signal })).unread,
    staleTime: pollMs / 2,
    refetchInterval: pollMs,
  });

export const useNotifications = () =>
  useQuery({
    queryKey: ["list", "notification_state", "all"],
    queryFn: async ({ signal }) => {
      const { items } = await api.get("/notifications", { signal });
      queryClient.setQueryData(["list", "notification_state", "count"], items.filter((n) => n.unread).length);
      return items;
    },
    staleTime: 0,
  });

export const useMarkRead = () =>
  useMutation({
    mutationFn: (keys: string[]) => api.post("/notifications/read", { body: { keys } }),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["list", "notification_state"] }),
  });

// useUpdates returns the recent changes to the accounts that the user owns or follows.
export const useUpdates = () =>
  useQuery({
    queryKey: ["list", "account", "updates"],
    queryFn: async ({ signal }) => (await api.get("/updates", { signal })).items,
    staleTime: pollMs / 2,
  });
