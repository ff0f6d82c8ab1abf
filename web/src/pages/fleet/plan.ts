import type { Api } from "../../api/types";

// A Plan is the file written by `tradepost plan`.
export type Plan = Api["PlanfilePlan"];

// A MetricChange is a metric before and after a plan. Its before value is null if there are no nodes yet
// or some users are not served.
export type MetricChange = Api["PlanfileChange"];

export type Phase = keyof MetricChange;

// SiteRoles lists a site's roles, including "master", before and after a plan. An empty list means that
// the site has no node in that phase.
export interface SiteRoles extends Record<Phase, string[]> {
  name: string;
  latitude?: number;
  longitude?: number;
}

export function siteRolesOf(plan: Plan): SiteRoles[] {
  const hasStep = (action: string, site: string) => plan.steps?.some((s) => s.action === action && s.site === site);
  return (plan.sites ?? []).map(({ name, latitude, longitude, now, next }) => {
    const isMasterAfter = plan.masters?.includes(name);
    const isMasterBefore = isMasterAfter ? !hasStep("promote", name) : hasStep("demote", name);
    return {
      name,
      latitude,
      longitude,
      before: [...(isMasterBefore ? ["master"] : []), ...(now ?? [])],
      after: [...(isMasterAfter ? ["master"] : []), ...(next ?? [])],
    };
  });
}

// parsePlan parses a plan file. It returns undefined if the text is not a valid plan.
export function parsePlan(text: string): Plan | undefined {
  try {
    const plan: Plan = JSON.parse(text);
    if (!plan.roles || !plan.sites) return undefined;
    const metrics = [plan.cost, ...plan.roles.flatMap((r) => [r.mean_ms, r.p95_ms, r.within])];
    const hasNames = siteRolesOf(plan).every((s) => typeof s.name === "string");
    const hasOffices = plan.offices?.every((o) => typeof o.city === "string" && Array.isArray(o.holds ?? []));
    return plan.format_version > 0 &&
      hasOffices &&
      hasNames &&
      metrics.every(
        (metric) => Number.isFinite(metric.after) && (metric.before === null || Number.isFinite(metric.before)),
      )
      ? plan
      : undefined;
  } catch {
    return undefined;
  }
}
