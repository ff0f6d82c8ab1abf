import { i18n } from "@lingui/core";
import { useQuery } from "@tanstack/react-query";
import { api, fetchPage, ifMatch, Problem } from "./client";
import { serverText } from "./errorText";
import type { Api, Entity, Item } from "./types";
import { fetchAll } from "./users";

// WriteResult is the response to an edit. Its node and seq identify the edit.
export type WriteResult = Api["WriteResult"];

export type Fields = Record<string, unknown>;

// createdKey is the query key under which a create response is cached for the new record's page.
export const createdKey = (id: string) => ["written", id];

export const entityOf = (item: Item): string => String(item._entity ?? item.entity);

export const etagOf = (item: Item): string => String(item._etag ?? item.etag);

export const createRecord = (entity: string, fields: Fields) =>
  api.post("/{entity}", { path: { entity }, body: fields });

// newID returns a UUIDv7, like the IDs that nodes generate. It avoids crypto.randomUUID, which is only
// available over TLS.
export function newID(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(10));
  const random = [...bytes].map((b) => b.toString(16).padStart(2, "0")).join("");
  const time = Date.now().toString(16).padStart(12, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${random.slice(0, 3)}-8${random.slice(3, 6)}-${random.slice(6, 18)}`;
}

const isAlreadyExists = (error: unknown, id: string) =>
  error instanceof Problem && error.code === "already_exists" && error.detail.includes(id);

// createOrUpdate creates a record with a given ID. If the record already exists, as on a retry after a
// lost connection, it updates the record instead.
export async function createOrUpdate(entity: Entity, id: string, fields: Fields): Promise<WriteResult> {
  try {
    return await createRecord(entity.name, { id, ...fields });
  } catch (error) {
    if (!isAlreadyExists(error, id)) throw error;
    const immutable = new Set(entity.fields.filter((f) => f.immutable).map((f) => f.name));
    return updateRecord(
      entity.name,
      id,
      "",
      Object.fromEntries(Object.entries(fields).filter(([name]) => !immutable.has(name))),
    );
  }
}

export async function updateRecord(entity: string, id: string, etag: string, fields: Fields) {
  const written = await api.patch("/{entity}/{id}", { path: { entity, id }, body: fields, header: ifMatch(etag) });
  if (written.withheld) delete written.record; // it has no fields, so it must not replace the record on the screen
  return written;
}

export const removeRecord = (entity: string, id: string, etag: string) =>
  api.delete("/{entity}/{id}", { path: { entity, id }, header: ifMatch(etag) });

// mergeRecordInto merges the source record into the target, copying the fields in fieldsToCopy from the
// source. It fails if either record has been edited since it was loaded.
export const mergeRecordInto = (entity: string, source: Item, target: Item, fieldsToCopy: string[]) =>
  api.post("/{entity}/{id}/merge", {
    path: { entity, id: source.id },
    body: { into: target.id, take: fieldsToCopy, etag: etagOf(source), into_etag: etagOf(target) },
  });

export const restoreDeletedRecord = (entity: string, id: string) =>
  api.post("/{entity}/{id}/restore", { path: { entity, id } });

// revertEdit undoes one edit. Values that others have changed since are skipped.
export const revertEdit = (edit: { node: number; seq: number }) =>
  api.post("/undo", { body: { node: edit.node, seq: edit.seq } });

// undoOrThrow is like revertEdit, but throws an error with the reasons if any value was skipped.
export async function undoOrThrow(edit: WriteResult): Promise<void> {
  const { skipped } = await revertEdit(edit);
  if (skipped?.length) throw new Error(skipped.map((s) => serverText(s.message)).join(" "));
}

export const revealField = (entity: string, id: string, field: string, reason: string) =>
  api.post("/{entity}/{id}/reveal", { path: { entity, id }, body: { field, reason } });

export type Op = Omit<Api["CrmOpJSON"], "fields"> & { fields?: Fields };

// mutate edits several records atomically.
export const mutate = (intent: string, ops: Op[]) => api.post("/mutations", { body: { intent, ops } });

// mutateOnce applies createOp, which creates a record with a given ID, and otherOps in one mutation. If
// the record already exists, as on a retry after a lost connection, it applies only otherOps.
export async function mutateOnce(
  intent: string,
  createOp: Op & { record: string },
  otherOps: Op[] = [],
): Promise<void> {
  try {
    await mutate(intent, [createOp, ...otherOps]);
  } catch (error) {
    if (!isAlreadyExists(error, createOp.record)) throw error;
    if (otherOps.length > 0) await mutate(intent, otherOps);
  }
}

// createAll creates records with given IDs in one mutation. It does nothing if they already exist, as on a
// retry after a lost connection.
export async function createAll(intent: string, records: { entity: string; record: string; fields: Fields }[]) {
  try {
    await mutate(
      intent,
      records.map((r) => ({ op: "create", ...r })),
    );
  } catch (error) {
    if (!records.some((r) => isAlreadyExists(error, r.record))) throw error;
  }
}

// pendingFieldIds returns the IDs of the fields whose values the masters have not committed yet, as
// encoded in the ETag. It returns undefined if nothing is pending.
export function pendingFieldIds(item: Item): Set<number> | undefined {
  const [, , pending, ...fields] = etagOf(item).split("-");
  return pending === undefined ? undefined : new Set(fields.map((f) => Number(f.split(".")[0])));
}

// A RecordReview is a review item for an edit that lost a conflict, is pending review or was rejected.
export type RecordReview = Api["ReviewItem"];

export const resolveReview = (review: string, action: string) =>
  api.post("/reviews/{id}/resolve", { path: { id: review }, body: { action } });

// useSiteName returns a function that maps a node ID to the name of its site.
export function useSiteName(): (node: number | undefined) => string {
  const nodes = useQuery({
    queryKey: ["nodes", "sites"],
    queryFn: ({ signal }) => fetchPage("node", { fields: "number,site", limit: 500 }, signal), // "/nodes" waits for a master
    staleTime: 600_000,
  });
  return (node) => (node ? String(nodes.data?.items.find((n) => Number(n.number) === node)?.site ?? `#${node}`) : "");
}

export const useUsers = () =>
  useQuery({
    queryKey: ["list", "user", "names"],
    queryFn: async ({ signal }) => ({ items: await fetchAll("user", { fields: "name,email,active" }, signal) }),
    staleTime: 600_000,
  });

const systemActors = ["cluster", "mail", "report mailer", "discovery", "regional settings"];

// useUserName returns a function that maps a user's email address or ID to the user's name. It also names a workflow
// and an API key.
export function useUserName(): (actor: string | undefined) => string {
  const users = useUsers();
  return (actor = "") => {
    const [, initial, rest] = /^workflow:(.)(.*)$/.exec(actor) ?? [];
    if (initial) return i18n.t("Workflow “{name}”", { name: `${initial.toUpperCase()}${rest}`.replaceAll("-", " ") });
    const key = /^service_account:(.+)$/.exec(actor)?.[1];
    if (key) return i18n.t("API key “{name}”", { name: key });
    if (systemActors.includes(actor)) return i18n.t("System");
    if (/^(customer|form):/.test(actor) || actor === "rating") return i18n.t("Customer");
    const user = users.data?.items.find((u) => u.id === actor || u.email === actor);
    return user ? String(user.name) : actor;
  };
}
