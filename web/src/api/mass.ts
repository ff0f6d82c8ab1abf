import { api, type PostBody, Problem } from "./client";
import { serverText } from "./errorText";
import { isActive, type Job } from "./imports";
import { etagOf, type Fields } from "./records";
import type { Api, Item } from "./types";

// A MassTarget identifies the records of a mass update: those in chosen if it is set, and otherwise all
// that match filter.
export interface MassTarget {
  entity: string;
  chosen?: Item[];
  filter: string;
  only?: string; // a filter; records that do not match it are skipped
}

export interface MassResult {
  job: number;
  id: string; // used to undo the update; "" if nothing matched
  changed: number;
  failed: number;
  kept: number; // for an undo: the number of values that were not reverted because they had been changed again
  irreversible: number; // the number of records whose change cannot be undone
  skipped: Api["SkippedRecord"][]; // the first 100 that failed or were kept
  reason: string; // why the first skipped record or value was skipped
}

const toMassResult = (job: Job): MassResult => ({
  job: job.id,
  id: job.mass?.mass_update ?? "",
  changed: job.counts.updated,
  failed: job.counts.failed,
  kept: job.mass?.kept ?? 0,
  irreversible: job.mass?.irreversible ?? 0,
  skipped: job.skipped ?? [],
  reason: serverText(job.skipped?.[0]?.reason ?? ""),
});

// runMassJob starts the job of a mass update and polls it until it ends or has to wait for the masters. If
// the node becomes unreachable, runMassJob throws, but the job keeps running on the node.
export async function runMassJob(
  body: PostBody<"/mass-updates">,
  onProgress?: (result: MassResult) => void,
): Promise<MassResult> {
  let job = await api.post("/mass-updates", { body });
  for (;;) {
    onProgress?.(toMassResult(job));
    if (!isActive(job)) break;
    job = await api.get("/jobs/{id}", { path: { id: job.id }, query: { timeout: "500ms" } });
  }
  if (job.state === "stopped") {
    throw new Problem(0, job.error?.code ?? "timeout", job.error?.message ?? "The job was canceled.");
  }
  return toMassResult(job);
}

const selectionOf = ({ entity, chosen, filter, only }: MassTarget) =>
  chosen
    ? { entity, filter: only, records: chosen.map((it) => ({ id: it.id, etag: etagOf(it) })) }
    : { entity, filter: only && filter ? `(${filter}) && ${only}` : only || filter };

// previewMassUpdate returns what massUpdate would do.
export const previewMassUpdate = (target: MassTarget, fields?: Fields) =>
  api.post("/mass-updates/preview", {
    body: { verb: fields ? "patch" : "delete", set: fields, ...selectionOf(target) },
  });

// massUpdate sets fields of many records, or deletes the records if fields is undefined.
export const massUpdate = (
  target: MassTarget,
  name: string,
  fields: Fields | undefined,
  onProgress: (result: MassResult) => void,
) => runMassJob({ verb: fields ? "patch" : "delete", name, set: fields, ...selectionOf(target) }, onProgress);

// undoMassUpdate reverts a mass update. It first waits for the update's job, which may still be changing
// records after a lost connection.
export async function undoMassUpdate({ job, id }: MassResult): Promise<MassResult> {
  while (isActive(await api.get("/jobs/{id}", { path: { id: job }, query: { timeout: "500ms" } })));
  return runMassJob({ verb: "undo", id });
}
