import { useQuery } from "@tanstack/react-query";
import { get } from "./client";
import { queries } from "./hooks";

// A Power is a part of an administrator's work: to change who may do what, to read who has seen what, to
// approve emergencies, and to erase persons.
export type Power = "administer" | "audit" | "approve" | "erase";

// A Session is who is signed in.
export interface Session {
  actor: string; // e-mail address
  may?: Power[];
  owes?: "set_up" | "confirm"; // a second proof that his role asks for
}

export const sessionQuery = {
  queryKey: ["session"],
  queryFn: () => get<Session>("session"),
  staleTime: Number.POSITIVE_INFINITY,
};

export const useSession = () => useQuery(sessionQuery);

// actor is who is signed in. The shell shows no page before that is known.
export const actor = (): string => queries.getQueryData<Session>(["session"])?.actor ?? "";

export const useMay = (power: Power): boolean => useSession().data?.may?.includes(power) ?? false;
