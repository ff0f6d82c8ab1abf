import { ask, get, Problem } from "./client";
import { isActive, type Job } from "./imports";
import { type Fields, tokenOf } from "./records";
import type { Item } from "./types";

// A Mass says which records are changed: those that were chosen, or all of a filter.
export interface Mass {
  entity: string;
  chosen?: Item[];
  filter: string;
}

export interface MassResult {
  job: number;
  id: string; // by which it can be undone; "" if nothing matched
  changed: number;
  failed: number;
  kept: number; // of an undo: values that stay, because they were changed since
  why: string; // the reason for the first record or value that was left
}

const resultOf = (job: Job): MassResult => ({
  job: job.id,
  id: job.mass?.mass_update ?? "",
  changed: job.counts.updated,
  failed: job.counts.failed,
  kept: job.mass?.kept ?? 0,
  why: job.left?.[0]?.why ?? "",
});

// run starts the job of a mass update and follows it until it ends or awaits the masters. If the node
// becomes unreachable, run throws and the job continues there.
async function run(body: object, onProgress?: (result: MassResult) => void): Promise<MassResult> {
  let job = await ask("POST", "mass-updates", { body });
  for (;;) {
    onProgress?.(resultOf(job));
    if (!isActive(job)) break;
    job = await get(`jobs/${job.id}`, { timeout: "500ms" });
  }
  if (job.state === "stopped") {
    throw new Problem(0, job.error?.code ?? "timeout", job.error?.message ?? "The job was canceled.");
  }
  return resultOf(job);
}

// changeMany sets fields of many records, or deletes them if there are no fields.
export const changeMany = (
  { entity, chosen, filter }: Mass,
  name: string,
  fields: Fields | undefined,
  onProgress: (result: MassResult) => void,
) => {
  const which = chosen ? { records: chosen.map((it) => ({ id: it.id, seen: tokenOf(it) })) } : { filter };
  return run({ verb: fields ? "patch" : "delete", name, entity, set: fields, ...which }, onProgress);
};

// undoMany waits for the job first: after a lost connection it may still be changing records.
export async function undoMany({ job, id }: MassResult): Promise<MassResult> {
  while (isActive(await get(`jobs/${job}`, { timeout: "500ms" })));
  return run({ verb: "undo", id });
}
