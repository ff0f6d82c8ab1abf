import { i18n } from "@lingui/core";
import type { QueuedJob } from "../../api/queue";
import { numberFormat } from "../../ui/format";

// progressText returns the progress of a job, with the unit that its kind counts.
export function progressText(kind: string, { done, total }: { done: number; total?: number }): string {
  const { format } = numberFormat();
  const units: Record<string, string> = {
    import: i18n.t("Rows"),
    report: i18n.t("Recipients"),
    consent_email: i18n.t("Recipients"),
    retention: i18n.t("Erasures"),
    deadlines: i18n.t("Cases"),
    erasure: i18n.t("Searches"),
  };
  const progress = total ? i18n.t("{done} of {total}", { done: format(done), total: format(total) }) : format(done);
  return i18n.t("{unit}: {progress}", { unit: units[kind] ?? i18n.t("Records"), progress });
}

// currentError returns why a job failed or waits for a retry. A canceled job has no error.
export function currentError({ state, bulk, attempts }: QueuedJob): string | undefined {
  const error = bulk?.error?.message ?? attempts?.at(-1)?.error;
  return state === "canceled" || error === "canceled" ? undefined : error;
}
