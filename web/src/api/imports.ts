import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { ask, get, Problem } from "./client";
import { queries } from "./hooks";
import { attempt } from "./idempotency";
import { prove } from "./session";
import type { Api } from "./types";

// A Spec says what becomes of the rows of a file; its members are the flags of `tradepost import`.
export type Spec = Api["ImportSpec"];

export type Column = Api["ImportColumn"];

// A Finding is what the node has found out of a file.
export type Finding = Api["FileProfile"];

export type Counts = Api["Counts"];

// A Job has no spec until it is started. That of a mass update has neither a file nor a spec.
export type Job = Api["Job"];

export const isActive = (job: Pick<Job, "state">) => ["waiting", "running", "undoing"].includes(job.state);

// pollInterval is how often, in milliseconds, to fetch jobs again. A pending job may wait for days.
const pollInterval = (jobs: Job[], active: number) =>
  jobs.some(isActive) ? active : jobs.some((job) => job.state === "pending") && 5_000;

export const rowsOf = (n: Counts) => n.created + n.updated + n.unchanged + n.failed + n.skipped;

export const useJobs = () =>
  useQuery({
    queryKey: ["jobs"],
    queryFn: async ({ signal }) => (await get("jobs", {}, signal)).items.filter((job) => !job.mass),
    refetchInterval: (query) => pollInterval(query.state.data ?? [], 1_000),
    staleTime: 0,
  });

// useJob follows a job, also over a restart of the node.
export const useJob = (id: string) =>
  useQuery({
    queryKey: ["jobs", Number(id)],
    queryFn: ({ signal }) => get(`jobs/${id}`, {}, signal),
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
      ask("POST", `jobs/${id}/survey`, { body: { entity, encoding, ignore_unmapped: true }, signal }),
    enabled: enabled && entity !== "",
    staleTime: Number.POSITIVE_INFINITY,
  });

// A Row is what a row of the file would come to.
export type Row = Api["PreviewRow"];

export const usePreview = (id: number, spec: Spec, enabled: boolean) =>
  useQuery({
    queryKey: ["jobs", id, "preview", spec],
    queryFn: ({ signal }) => ask("POST", `jobs/${id}/preview`, { body: spec, signal }),
    enabled,
    placeholderData: keepPreviousData,
  });

// A Wrong is a row that failed, or would.
export type Wrong = Api["InvalidRow"];

export const useWrong = (job: Job) =>
  useQuery({
    queryKey: ["jobs", job.id, "cells", job.changed, job.state],
    queryFn: ({ signal }) => get(`jobs/${job.id}/cells`, { limit: 200 }, signal),
    enabled: job.failed_rows && !isActive(job),
    placeholderData: keepPreviousData,
  });

export type Fix = Api["Correction"];

const known = (job: Job) => {
  queries.setQueryData(["jobs", job.id], job);
  queries.invalidateQueries({ queryKey: ["jobs"], exact: true });
  return job;
};

export async function start(id: number, spec: Spec | undefined, dry: boolean, fixes: Fix[] = []): Promise<Job> {
  if (fixes.length > 0) await ask("PUT", `jobs/${id}/cells`, { body: { cells: fixes } });
  return known(await ask("POST", `jobs/${id}/start`, { body: { ...spec, dry_run: dry } }));
}

export const turn = async (id: number, action: "cancel" | "resume" | "undo") =>
  known(await ask("POST", `jobs/${id}/${action}`));

export async function forget(id: number): Promise<void> {
  await ask("DELETE", `jobs/${id}`);
  queries.removeQueries({ queryKey: ["jobs", id] });
  await queries.invalidateQueries({ queryKey: ["jobs"], exact: true });
}

export const failedAddress = (id: number) => `/api/v1/jobs/${id}/failed`;
