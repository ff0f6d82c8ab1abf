import { useQuery } from "@tanstack/react-query";
import { get } from "./client";
import { queries } from "./hooks";
import type { Api } from "./types";

// A Power is a part of an administrator's work: to change who may do what, to read who has seen what, to
// approve emergencies, and to erase persons.
export type Power = NonNullable<Session["may"]>[number];

// A Session is who is signed in.
export type Session = Api["SessionText"];

export const sessionQuery = {
  queryKey: ["session"],
  queryFn: () => get("session"),
  staleTime: Number.POSITIVE_INFINITY,
};

export const useSession = () => useQuery(sessionQuery);

// actor is who is signed in. The shell shows no page before that is known.
export const actor = (): string => queries.getQueryData<Session>(["session"])?.actor ?? "";

export const useMay = (power: Power): boolean => useSession().data?.may?.includes(power) ?? false;
