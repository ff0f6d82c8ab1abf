import { useQuery } from "@tanstack/react-query";
import { queries } from "./hooks";
import { all } from "./people";
import { change, create, remove } from "./records";

const day = 86_400_000;
const lasts = 90; // days, if nothing else is said

// A Connector is a program with rights and a token of its own.
export interface Connector {
  id: string;
  token: string; // what was seen of the record
  name: string;
  roles: string[];
  site: string;
  addresses: string[];
  until: string;
  idleDays: number;
  active: boolean;
  hash: string; // of its token
}

export const useConnectors = () =>
  useQuery({
    queryKey: ["list", "connector", "all"],
    queryFn: async ({ signal }) =>
      (await all("connector", { sort: "name" }, signal)).map(
        (it): Connector => ({
          id: it.id,
          token: it.token,
          name: String(it.name),
          roles: (it.roles as string[] | undefined) ?? [],
          site: String(it.site ?? ""),
          addresses: (it.addresses as string[] | undefined) ?? [],
          until: String(it.until),
          idleDays: Number(it.idle_days ?? 14),
          active: it.active !== false,
          hash: String(it.token_hash),
        }),
      ),
  });

// newToken makes a secret here, so that nodes have its hash only: see docs/connectors.md.
async function newToken(): Promise<{ secret: string; hash: string }> {
  const random = String.fromCharCode(...crypto.getRandomValues(new Uint8Array(32)));
  const secret = `tp_${btoa(random).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`;
  const sum = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(`tradepost bearer v1${secret}`));
  return { secret, hash: [...new Uint8Array(sum)].map((b) => b.toString(16).padStart(2, "0")).join("") };
}

const fresh = <T>(made: T): T => {
  queries.invalidateQueries({ queryKey: ["list", "connector"] });
  return made;
};

const inDays = (days: number) => new Date(Date.now() + days * day).toISOString();

export interface NewConnector {
  name: string;
  roles: string[];
  site: string;
  addresses: string[];
  days: number;
}

// addConnector returns the secret of a new program, which is told once.
export async function addConnector(c: NewConnector): Promise<string> {
  const { secret, hash } = await newToken();
  await create("connector", {
    name: c.name,
    roles: c.roles,
    site: c.site || null,
    addresses: c.addresses,
    until: inDays(c.days),
    started: new Date().toISOString(),
    token_hash: hash,
  });
  return fresh(secret);
}

// rotate returns a new secret. The old one is taken for a day more, unless it was stolen.
export async function rotate(c: Connector, stolen: boolean): Promise<string> {
  const { secret, hash } = await newToken();
  await change("connector", c.id, c.token, {
    token_hash: hash,
    old_token_hash: stolen ? null : c.hash,
    old_until: stolen ? null : inDays(1),
    started: new Date().toISOString(),
  });
  return fresh(secret);
}

export const stop = async (c: Connector) => fresh(await change("connector", c.id, c.token, { active: false }));

export const begin = async (c: Connector) =>
  fresh(
    await change("connector", c.id, c.token, {
      active: true,
      started: new Date().toISOString(),
      until: inDays(lasts),
    }),
  );

export const drop = async (c: Connector) => fresh(await remove("connector", c.id, c.token));
