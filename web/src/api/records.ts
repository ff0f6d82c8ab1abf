import { useQuery } from "@tanstack/react-query";
import { ask, get, Problem, page } from "./client";
import type { Api, Entity, Item } from "./types";

// Written is the node's answer to an edit: node and seq name it.
export type Written = Api["Written"];

export type Fields = Record<string, unknown>;

export const tokenOf = (item: Item): string => String(item._token ?? item.token);

export const create = (entity: string, fields: Fields) => ask("POST", entity, { body: fields });

// newID is a UUIDv7, as nodes give them. Browsers have randomUUID only where the line is encrypted.
export function newID(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(10));
  const random = [...bytes].map((b) => b.toString(16).padStart(2, "0")).join("");
  const time = Date.now().toString(16).padStart(12, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${random.slice(0, 3)}-8${random.slice(3, 6)}-${random.slice(6, 18)}`;
}

const exists = (error: unknown, id: string) =>
  error instanceof Problem && error.code === "already_exists" && error.message.includes(id);

// createOnce makes a record of a known id. Who asks again after a line broke makes no second one, but
// has the first as it is now wanted.
export async function createOnce(entity: Entity, id: string, fields: Fields): Promise<Written> {
  try {
    return await create(entity.name, { id, ...fields });
  } catch (error) {
    if (!exists(error, id)) throw error;
    const fixed = new Set(entity.fields.filter((f) => f.immutable).map((f) => f.name));
    return change(entity.name, id, "", Object.fromEntries(Object.entries(fields).filter(([name]) => !fixed.has(name))));
  }
}

export const change = (entity: string, id: string, seen: string, fields: Fields) =>
  ask("PATCH", `${entity}/${id}`, { body: fields, seen });

export const remove = (entity: string, id: string, seen: string) => ask("DELETE", `${entity}/${id}`, { seen });

// merge makes the record gone the one kept, which takes the named fields of it.
export const merge = (entity: string, gone: string, kept: string, take: string[]) =>
  ask("POST", `${entity}/${gone}/merge`, { body: { into: kept, take } });

export const restore = (entity: string, id: string) => ask("POST", `${entity}/${id}/restore`, { body: {} });

// undo takes back one edit. What others have changed since stays, and is left.
export const undo = (edit: { node: number; seq: number }) =>
  ask("POST", "undo", {
    body: { node: edit.node, seq: edit.seq },
  });

// undoWhole is undo for a button beside the edit: what is left is an error, which says why.
export async function undoWhole(edit: Written): Promise<void> {
  const { left } = await undo(edit);
  if (left?.length) throw new Error(left.map((l) => l.message).join(" "));
}

export const reveal = (entity: string, id: string, field: string, reason: string) =>
  ask("POST", `${entity}/${id}/reveal`, { body: { field, reason } });

export type Op = Omit<Api["CrmOpText"], "fields"> & { fields?: Fields };

// mutate makes an edit of several records that stands or falls whole.
export const mutate = (intent: string, ops: Op[]) => ask("POST", "mutations", { body: { intent, ops } });

// mutateOnce makes a record of a known id, and other changes with it. Who asks again after a line broke
// makes only the others.
export async function mutateOnce(intent: string, made: Op & { record: string }, others: Op[] = []): Promise<void> {
  try {
    await mutate(intent, [made, ...others]);
  } catch (error) {
    if (!exists(error, made.record)) throw error;
    if (others.length > 0) await mutate(intent, others);
  }
}

// waiting tells which fields of a record, by id, have values that no master has decided on yet: the
// token names them. It is undefined if nothing waits.
export function waiting(item: Item): Set<number> | undefined {
  const [, , pending, ...fields] = tokenOf(item).split("-");
  return pending === undefined ? undefined : new Set(fields.map((f) => Number(f.split(".")[0])));
}

// A Note is an edit of a record that needs a person: it lost to another, waits for review or was refused.
export type Note = Api["Attention"];

export const settle = (note: string, take: string) => ask("POST", `attention/${note}/resolve`, { body: { take } });

// useSites returns how to name the site of a node.
export function useSites(): (node: number | undefined) => string {
  const nodes = useQuery({
    queryKey: ["nodes", "sites"],
    queryFn: ({ signal }) => get("nodes", {}, signal),
    staleTime: 600_000,
  });
  return (node) => (node ? (nodes.data?.items.find((n) => n.node === node)?.site ?? `#${node}`) : "");
}

// usePeople returns how to name who has done something, whom records know by e-mail address or id.
export function usePeople(): (who: string | undefined) => string {
  const users = useQuery({
    queryKey: ["list", "user", "names"],
    queryFn: ({ signal }) => page("user", { fields: "name,email", limit: 500 }, signal),
    staleTime: 600_000,
  });
  return (who = "") => {
    const user = users.data?.items.find((u) => u.id === who || u.email === who);
    return user ? String(user.name) : who;
  };
}
