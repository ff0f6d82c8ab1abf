import { useQuery } from "@tanstack/react-query";
import { api, fetchPage } from "./client";
import { queryClient } from "./hooks";
import type { Api, Item } from "./types";

// A User is a staff account.
export interface User {
  id: string;
  etag: string;
  email: string;
  name: string;
  roles: string[];
  site: string;
  signInSites: string[]; // other sites where the user may sign in
  team: string;
  title: string;
  timeZone: string;
  locale: string;
  active: boolean;
  successor?: string; // ID of the user who receives new work after a deactivation
}

const asString = (value: unknown) => (typeof value === "string" ? value : "");

const toUser = (it: Item): User => ({
  id: it.id,
  etag: it.etag,
  email: asString(it.email),
  name: asString(it.name),
  roles: (it.roles as string[] | undefined) ?? [],
  site: asString(it.site),
  signInSites: (it.signin_sites as string[] | undefined) ?? [],
  team: asString(it.team),
  title: asString(it.title),
  timeZone: asString(it.time_zone),
  locale: asString(it.locale),
  active: it.active !== false,
  successor: asString(it.successor),
});

// fetchAll fetches every record of a list, or the first max. Without max, use it only for small entities.
export async function fetchAll(
  entity: string,
  params: Record<string, string>,
  signal?: AbortSignal,
  max = Infinity,
): Promise<Item[]> {
  const out: Item[] = [];
  for (let cursor: string | undefined; ; ) {
    const result = await fetchPage(entity, { ...params, limit: Math.min(500, max - out.length), cursor }, signal);
    out.push(...result.items);
    if (!result.next || out.length >= max) return out;
    cursor = result.next;
  }
}

export const useUsers = () =>
  useQuery({
    queryKey: ["list", "user", "all"],
    queryFn: async ({ signal }) => (await fetchAll("user", { sort: "name" }, signal)).map(toUser),
  });

// A SignInStatus lists a user's sign-in methods and last activity on this node.
export type SignInStatus = Api["SignInStatus"];

export const useSignIns = () =>
  useQuery({
    queryKey: ["list", "user", "sign-ins"],
    queryFn: async ({ signal }) =>
      new Map((await api.get("/sign-ins", { signal })).items.map((signIn) => [signIn.user, signIn])),
    refetchInterval: 60_000, // sessions produce no change events
  });

export type Invitation = Api["Invitation"];

export const invite = async (user: string, resetCredentials: boolean, sendEmail = false): Promise<Invitation> => {
  const invitation = await api.post("/user/{id}/invitation", {
    path: { id: user },
    body: { reset_credentials: resetCredentials, send_email: sendEmail },
  });
  queryClient.invalidateQueries({ queryKey: ["list", "user"] });
  return invitation;
};

// invitationUrl returns the link of an invitation. A node without a URL returns only a path.
export const invitationUrl = (invitation: Invitation) => new URL(invitation.url ?? "", location.origin).href;
