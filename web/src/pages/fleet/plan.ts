import type { Api } from "../../api/types";

// A Plan is a file of `tradepost placement plan`.
export type Plan = Api["PlanfilePlan"];

// Before is null where nothing stands, or not everybody is served.
export type Change = Api["PlanfileChange"];

export type Moment = keyof Change;

// A Stand is what a site has before and after: its roles, and "master". With nothing it has no node.
export interface Stand extends Record<Moment, string[]> {
  name: string;
  city: string;
}

export function standsOf(plan: Plan): Stand[] {
  const does = (action: string, site: string) => plan.steps?.some((s) => s.action === action && s.site === site);
  return (plan.sites ?? []).map(({ name, city = name, now, next }) => {
    const votes = plan.masters?.includes(name);
    const voted = votes ? !does("promote", name) : does("demote", name);
    return {
      name,
      city,
      before: [...(voted ? ["master"] : []), ...(now ?? [])],
      after: [...(votes ? ["master"] : []), ...(next ?? [])],
    };
  });
}

// planOf reads the text of a file; undefined if it is no plan.
export function planOf(text: string): Plan | undefined {
  try {
    const plan: Plan = JSON.parse(text);
    if (!plan.roles || !plan.sites) return undefined;
    const figures = [plan.cost, ...plan.roles.flatMap((r) => [r.mean_ms, r.p95_ms, r.within])];
    const named = standsOf(plan).every((s) => typeof s.name === "string" && typeof s.city === "string");
    return plan.format_version > 0 &&
      named &&
      figures.every((f) => Number.isFinite(f.after) && (f.before === null || Number.isFinite(f.before)))
      ? plan
      : undefined;
  } catch {
    return undefined;
  }
}
