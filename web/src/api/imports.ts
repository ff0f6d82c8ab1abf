import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { ask, get, Problem } from "./client";
import { queries } from "./hooks";
import { attempt } from "./idempotency";
import { prove } from "./session";

export type JobState = "uploaded" | "waiting" | "running" | "pending" | "stopped" | "done" | "undoing" | "undone";

// A Spec says what becomes of the rows of a file; its members are the flags of `tradepost import`.
export interface Spec {
  entity: string;
  map?: string[];
  map_value?: string[];
  set?: string[];
  ignore_unmapped?: boolean;
  key?: string;
  key_from?: string[];
  skip_doubles?: boolean;
  create_links?: string[];
  mode?: string;
  currency?: string;
  encoding?: string;
  delimiter?: string;
  dates?: string;
  decimals?: string;
  zone?: string;
}

export interface Column {
  header: string;
  paths: string[] | null;
  by?: "asked" | "program" | "name" | "alias";
  sample?: string;
}

// A Finding is what the node has found out of a file.
export interface Finding {
  rows: number;
  encoding?: string;
  dates?: string;
  dates_doubtful?: boolean;
  decimals?: string;
  program?: string;
  key?: string;
  columns: Column[];
  left_out?: { what: string; count: number; taker?: string }[];
  homeless?: { what: string; count: number }[];
}

export interface Counts {
  created: number;
  updated: number;
  unchanged: number;
  failed: number;
  skipped: number;
  partial?: number;
  created_links?: number;
  alike?: number;
  pending: number;
}

export interface Job {
  id: number;
  state: JobState;
  actor: string;
  created: string;
  changed: string;
  mass?: unknown; // set if the job is a mass update, which has no file and no spec
  file: { name: string; bytes: number };
  spec: Spec;
  dry_run: boolean;
  found?: Finding;
  counts: Counts;
  failed_rows: boolean;
  error?: { code: string; message: string };
  undo?: { deleted: number; restored: number; left: number };
  left?: { entity: string; id: string; title?: string; why: string }[];
}

export const isActive = (job: Pick<Job, "state">) => ["waiting", "running", "undoing"].includes(job.state);

// pollInterval is how often, in milliseconds, to fetch jobs again. A pending job may wait for days.
const pollInterval = (jobs: Job[], active: number) =>
  jobs.some(isActive) ? active : jobs.some((job) => job.state === "pending") && 5_000;

export const rowsOf = (n: Counts) => n.created + n.updated + n.unchanged + n.failed + n.skipped;

export const useJobs = () =>
  useQuery({
    queryKey: ["jobs"],
    queryFn: async ({ signal }) => (await get<{ items: Job[] }>("jobs", {}, signal)).items.filter((job) => !job.mass),
    refetchInterval: (query) => pollInterval(query.state.data ?? [], 1_000),
    staleTime: 0,
  });

// useJob follows a job, also over a restart of the node.
export const useJob = (id: string) =>
  useQuery({
    queryKey: ["jobs", Number(id)],
    queryFn: ({ signal }) => get<Job>(`jobs/${id}`, {}, signal),
    refetchInterval: (query) => pollInterval(query.state.data ? [query.state.data] : [], 500),
    staleTime: 0,
  });

// upload sends a file to the node, and tells which part of it is there.
export async function upload(
  file: Blob,
  name: string,
  tell: (part: number) => void,
  signal: AbortSignal,
): Promise<Job> {
  const sent = attempt("POST", "jobs", name, file.size);
  const answer = await new Promise<{ status: number; text: string }>((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open("POST", `/api/v1/jobs?${new URLSearchParams({ name })}`);
    for (const [header, value] of Object.entries(sent.headers)) request.setRequestHeader(header, value);
    request.upload.onprogress = (e) => tell(e.total > 0 ? e.loaded / e.total : 0);
    request.onload = () => resolve({ status: request.status, text: request.responseText });
    request.onerror = () => reject(new Problem(0, "unreachable", "The node does not answer."));
    request.onabort = () => reject(new DOMException("stopped", "AbortError"));
    signal.addEventListener("abort", () => request.abort());
    request.send(file);
  });
  sent.answered(answer.status);
  if (answer.status === 401 && (await prove("ended"))) return upload(file, name, tell, signal);
  const said = JSON.parse(answer.text);
  if (answer.status >= 400) throw new Problem(answer.status, said.code, said.detail, said.item);
  queries.setQueryData(["jobs", said.id], said);
  return said;
}

// useSurvey reads the whole file once, as a file of that entity.
export const useSurvey = (id: number, entity: string, encoding: string, enabled: boolean) =>
  useQuery({
    queryKey: ["jobs", id, "survey", entity, encoding],
    queryFn: ({ signal }) =>
      ask<Finding>("POST", `jobs/${id}/survey`, { body: { entity, encoding, ignore_unmapped: true }, signal }),
    enabled: enabled && entity !== "",
    staleTime: Number.POSITIVE_INFINITY,
  });

// A Row is what a row of the file would come to.
export interface Row {
  line: number;
  fate: "created" | "updated" | "unchanged" | "failed" | "skipped";
  cells: string[];
  fields?: Record<string, unknown>;
  changed?: string[];
  columns?: string[];
  message?: string;
}

export const usePreview = (id: number, spec: Spec, enabled: boolean) =>
  useQuery({
    queryKey: ["jobs", id, "preview", spec],
    queryFn: ({ signal }) =>
      ask<{ found: Finding; items: Row[] }>("POST", `jobs/${id}/preview`, { body: spec, signal }),
    enabled,
    placeholderData: keepPreviousData,
  });

// A Wrong is a row that failed, or would.
export interface Wrong {
  line: number;
  code: string;
  message: string;
  columns: string[];
  cells: string[];
}

export const useWrong = (job: Job) =>
  useQuery({
    queryKey: ["jobs", job.id, "cells", job.changed, job.state],
    queryFn: ({ signal }) => get<{ header: string[]; items: Wrong[] }>(`jobs/${job.id}/cells`, { limit: 200 }, signal),
    enabled: job.failed_rows && !isActive(job),
    placeholderData: keepPreviousData,
  });

export interface Fix {
  line: number;
  column: string;
  cell: string;
}

const known = (job: Job) => {
  queries.setQueryData(["jobs", job.id], job);
  queries.invalidateQueries({ queryKey: ["jobs"], exact: true });
  return job;
};

export async function start(id: number, spec: Spec, dry: boolean, fixes: Fix[] = []): Promise<Job> {
  if (fixes.length > 0) await ask("PUT", `jobs/${id}/cells`, { body: { cells: fixes } });
  return known(await ask<Job>("POST", `jobs/${id}/start`, { body: { ...spec, dry_run: dry } }));
}

export const turn = async (id: number, action: "cancel" | "resume" | "undo") =>
  known(await ask<Job>("POST", `jobs/${id}/${action}`));

export async function forget(id: number): Promise<void> {
  await ask("DELETE", `jobs/${id}`);
  queries.removeQueries({ queryKey: ["jobs", id] });
  await queries.invalidateQueries({ queryKey: ["jobs"], exact: true });
}

export const failedAddress = (id: number) => `/api/v1/jobs/${id}/failed`;
