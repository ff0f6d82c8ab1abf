import type { SavedReport } from "../../api/reports";
import type { Field } from "../../api/types";

// customerPath returns the path that most likely identifies the customer of a record.
const customerPath = (paths: Field[]) =>
  paths.find((f) => f.target === "account" && /(^|\.)account$/.test(f.name))?.name;

// cohortReport returns the settings for monthly retention by cohort, or undefined if the records have no customer.
export function cohortReport(paths: Field[]): Partial<SavedReport> | undefined {
  const key = customerPath(paths);
  if (!key) return undefined;
  const linksOf = (path: string) => path.replace(/\w+$/, "");
  const date = paths.find((f) => f.kind === "date" && linksOf(f.name) === linksOf(key))?.name ?? "created_at";
  return {
    group: `first(${date}, ${key}):month, since_first(${date}, ${key}):month`,
    measure: `retention(count_distinct(${key})), count_distinct(${key})`,
    chart: "pivot",
    sort: "",
    having: "",
    top: undefined,
  };
}
