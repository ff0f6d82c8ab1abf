import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { api, Problem, unreachable } from "./client";
import { queryClient } from "./hooks";
import { startAttempt } from "./idempotency";
import { reauthenticator } from "./reauth";
import type { Api } from "./types";

// An ImportSpec configures an import. Its properties match the flags of `tradepost import`.
export type ImportSpec = Api["ImportSpec"];

export type ImportColumn = Api["ImportColumn"];

// A FileProfile is the result of analyzing an import file.
export type FileProfile = Api["FileProfile"];

type JobCounts = Api["JobCounts"];

// A Job is an import or a mass update. An import has no spec until it starts; a mass update has no file
// and no spec.
export type Job = Api["Job"];

export const isActive = (job: Pick<Job, "state">) => ["waiting", "running", "undoing"].includes(job.state);

// pollInterval returns how often, in milliseconds, to refetch the jobs, or false to stop polling. A
// pending job is polled less often than an active one, because it may wait for days.
const pollInterval = (jobs: Job[], activeInterval: number) =>
  jobs.some(isActive) ? activeInterval : jobs.some((job) => job.state === "pending") && 5_000;

export const totalRows = (counts: JobCounts) =>
  counts.created + counts.updated + counts.unchanged + counts.failed + counts.skipped;

// rowsRead returns the number of rows in an import's files, or 0 before they are analyzed.
export const rowsRead = (job: Job) =>
  job.profile?.rows ?? job.reconciliation?.reduce((n, file) => n + file.read, 0) ?? 0;

export const useJobs = () =>
  useQuery({
    queryKey: ["jobs"],
    queryFn: async ({ signal }) =>
      (await api.get("/jobs", { query: { kind: "import", limit: 1000 }, signal })).items.flatMap(
        (job) => job.bulk ?? [],
      ),
    refetchInterval: (query) => pollInterval(query.state.data ?? [], 1_000),
    staleTime: 0,
  });

// useJob polls a job while it is active or pending. Polling continues after a node restart.
export const useJob = (id: string) =>
  useQuery({
    queryKey: ["jobs", Number(id)],
    queryFn: ({ signal }) => api.get("/jobs/{id}", { path: { id: Number(id) }, signal }),
    refetchInterval: (query) => pollInterval(query.state.data ? [query.state.data] : [], 500),
    staleTime: 0,
  });

// uploadImportFile sends an import file to the node and reports the fraction uploaded.
export async function uploadImportFile(
  file: Blob,
  name: string,
  onProgress: (fraction: number) => void,
  signal: AbortSignal,
): Promise<Job> {
  const reauthenticate = reauthenticator();
  const uploadAttempt = startAttempt("POST", "jobs", name, file.size);
  const response = await new Promise<{ status: number; text: string }>((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open("POST", `/api/v1/jobs?${new URLSearchParams({ name })}`);
    for (const [header, value] of Object.entries(uploadAttempt.headers)) request.setRequestHeader(header, value);
    request.upload.onprogress = (e) => onProgress(e.total > 0 ? e.loaded / e.total : 0);
    request.onload = () => resolve({ status: request.status, text: request.responseText });
    request.onerror = () => reject(unreachable());
    request.onabort = () => reject(new DOMException("stopped", "AbortError"));
    signal.addEventListener("abort", () => request.abort());
    request.send(file);
  });
  uploadAttempt.recordResponse(response.status);
  if (response.status === 401 && (await reauthenticate("ended")))
    return uploadImportFile(file, name, onProgress, signal);
  const body = JSON.parse(response.text);
  if (response.status >= 400) throw new Problem(response.status, body.code, body.detail, body.item);
  queryClient.setQueryData(["jobs", body.id], body);
  return body;
}

// useFileAnalysis analyzes the whole file once, as an import into the given entity.
export const useFileAnalysis = (id: number, entity: string, encoding: string, delimiter: string, enabled: boolean) =>
  useQuery({
    queryKey: ["jobs", id, "analysis", entity, encoding, delimiter],
    queryFn: ({ signal }) =>
      api.post("/jobs/{id}/analyze", {
        path: { id },
        body: { entity, encoding, delimiter, ignore_unmapped: true },
        signal,
      }),
    enabled: enabled && entity !== "",
    staleTime: Number.POSITIVE_INFINITY,
  });

// An ImportPlan describes what importing an archive will do.
export type ImportPlan = Api["ImportPlan"];

export type ImportQuestion = Api["ImportQuestion"];

// useImportPlan plans the import of an archive. That reads every file, so a plan is not refreshed while it is shown.
export const useImportPlan = (id: number, spec: ImportSpec) =>
  useQuery({
    queryKey: ["jobs", id, "plan", spec],
    queryFn: ({ signal }) => api.post("/jobs/{id}/plan", { path: { id }, body: spec, signal }),
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
  });

// A PreviewRow is the predicted outcome of importing one row.
export type PreviewRow = Api["PreviewRow"];

export const useImportPreview = (id: number, spec: ImportSpec, enabled: boolean) =>
  useQuery({
    queryKey: ["jobs", id, "preview", spec],
    queryFn: ({ signal }) => api.post("/jobs/{id}/preview", { path: { id }, body: spec, signal }),
    enabled,
    placeholderData: keepPreviousData,
  });

// An InvalidRow is a row that failed or would fail.
export type InvalidRow = Api["InvalidRow"];

export const useInvalidRows = (job: Job) =>
  useQuery({
    queryKey: ["jobs", job.id, "cells", job.updated_at, job.state],
    queryFn: ({ signal }) => api.get("/jobs/{id}/cells", { path: { id: job.id }, query: { limit: 200 }, signal }),
    enabled: job.failed_rows && !isActive(job),
    placeholderData: keepPreviousData,
  });

export type CellCorrection = Api["Correction"];

const cacheJob = (job: Job) => {
  queryClient.setQueryData(["jobs", job.id], job);
  queryClient.invalidateQueries({ queryKey: ["jobs"], exact: true });
  return job;
};

export async function startJob(
  id: number,
  spec: ImportSpec | undefined,
  dryRun: boolean,
  fixes: CellCorrection[] = [],
): Promise<Job> {
  if (fixes.length > 0) await api.put("/jobs/{id}/cells", { path: { id }, body: { cells: fixes } });
  return cacheJob(await api.post("/jobs/{id}/start", { path: { id }, body: { ...spec, dry_run: dryRun } }));
}

export async function runJobAction(id: number, action: "cancel" | "retry" | "undo"): Promise<void> {
  if (action === "undo") cacheJob(await api.post("/jobs/{id}/undo", { path: { id } }));
  else await api.post(`/jobs/{id}/${action}`, { path: { id: String(id) } });
  await Promise.all(
    [["jobs", id], ["jobs"]].map((queryKey) => queryClient.invalidateQueries({ queryKey, exact: true })),
  );
}

export async function deleteJob(id: number): Promise<void> {
  await api.delete("/jobs/{id}", { path: { id } });
  queryClient.removeQueries({ queryKey: ["jobs", id] });
  await queryClient.invalidateQueries({ queryKey: ["jobs"], exact: true });
}

export const failedRowsUrl = (id: number) => `/api/v1/jobs/${id}/failed`;
