import { i18n } from "@lingui/core";
import { api } from "../../api/client";
import { etagOf, type Fields, type Op } from "../../api/records";
import type { Api, Item } from "../../api/types";

// notesOp returns the op that appends notes to a call that a phone line reported, and links the call to the caller.
export async function notesOp(id: string, notes: string, fields: Fields, caller?: Api["SearchHit"]): Promise<Op> {
  await api.post("/calls/{id}/claim", { path: { id } });
  const call = await api.get("/{entity}/{id}", { path: { entity: "activity", id } });
  const links: Fields = {};
  if (caller && call[caller.entity] !== caller.id) {
    for (const name of ["account", "contact", "lead"]) if (call[name]) links[name] = null;
    links[caller.entity] = caller.id;
  }
  const body = [call.body, notes].filter(Boolean).join("\n\n") || null;
  return { op: "patch", entity: "activity", record: id, etag: etagOf(call), fields: { ...fields, ...links, body } };
}

export function callStatus(call: Item): string {
  if (call.call_status === "ringing") return i18n.t("Ringing");
  if (call.call_status === "answered") return i18n.t("Call in progress");
  const seconds = Number(call.duration_seconds ?? 0);
  const duration = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
  return i18n.t("Call ended ({duration})", { duration });
}
