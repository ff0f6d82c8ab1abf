import { useQuery } from "@tanstack/react-query";
import { ask, get, page } from "./client";
import { queries } from "./hooks";
import type { Api, Item } from "./types";

// A User is a person who works here.
export interface User {
  id: string;
  token: string;
  email: string;
  name: string;
  roles: string[];
  site: string;
  team: string;
  title: string;
  active: boolean;
}

const text = (value: unknown) => (typeof value === "string" ? value : "");

const userOf = (it: Item): User => ({
  id: it.id,
  token: it.token,
  email: text(it.email),
  name: text(it.name),
  roles: (it.roles as string[] | undefined) ?? [],
  site: text(it.site),
  team: text(it.team),
  title: text(it.title),
  active: it.active !== false,
});

// all reads every record of an entity that has few of them.
export async function all(entity: string, params: Record<string, string>, signal?: AbortSignal): Promise<Item[]> {
  const out: Item[] = [];
  for (let cursor: string | undefined; ; ) {
    const part = await page(entity, { ...params, limit: 500, cursor }, signal);
    out.push(...part.items);
    if (!part.next) return out;
    cursor = part.next;
  }
}

export const useUsers = () =>
  useQuery({
    queryKey: ["list", "user", "all"],
    queryFn: async ({ signal }) => (await all("user", { sort: "name" }, signal)).map(userOf),
  });

// A SignIn is how a user signs in, and when he was last at this node.
export type SignIn = Api["SignIn"];

export const useSignIns = () =>
  useQuery({
    queryKey: ["list", "user", "sign-ins"],
    queryFn: async ({ signal }) => new Map((await get("sign-ins", {}, signal)).items.map((in_) => [in_.user, in_])),
    refetchInterval: 60_000, // nobody tells of sessions
  });

export type Invitation = Api["Invitation"];

export const invite = async (user: string, afresh: boolean): Promise<Invitation> => {
  const made = await ask("POST", `user/${user}/invitation`, { body: { afresh } });
  queries.invalidateQueries({ queryKey: ["list", "user"] });
  return made;
};

// addressOf is where an invitation leads, at the node that serves this page.
export const addressOf = (made: Invitation) => `${window.location.origin}${made.path}`;
