import { i18n } from "@lingui/core";
import { Button, FileButton, Group, SimpleGrid, Stack, Table, Text, Title } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { type MetricChange, type Phase, type Plan, parsePlan, type SiteRoles, siteRolesOf } from "./plan";
import { coastlines, height, placeMarkers, width } from "./world";

// Placement compares node locations, latency and cost before and after a placement plan.
export function Placement() {
  const [openedFile, setOpenedFile] = useState<{ name: string; plan?: Plan }>();
  const openPlanFile = async (file: File | null) =>
    file && setOpenedFile({ name: file.name, plan: parsePlan(await file.text()) });
  const { data: applied } = useQuery({
    queryKey: ["list", "node", "placement"], // the plan is stored in a node record
    queryFn: ({ signal }) => api.get("/placement", { signal }),
  });
  const plan = openedFile ? openedFile.plan : applied?.plan;
  return (
    <Stack component="section" aria-labelledby="placement">
      <Group justify="space-between">
        <Title order={2} id="placement">
          {i18n.t("Placement plan")}
        </Title>
        <FileButton onChange={openPlanFile}>
          {(props) => (
            <Button variant="default" {...props}>
              {i18n.t("Open plan")}
            </Button>
          )}
        </FileButton>
      </Group>
      {openedFile && !plan && (
        <ErrorAlert error={i18n.t("{name} is not a valid placement plan.", { name: openedFile.name })} />
      )}
      {!openedFile && applied?.plan && (
        <Text role="status">
          {i18n.t("Last applied plan: {done} of {steps} steps completed.", {
            done: applied.done,
            steps: applied.steps,
          })}{" "}
          {applied.reason}
        </Text>
      )}
      {plan ? (
        <PlanComparison plan={plan} />
      ) : (
        <Text size="sm">
          {i18n.t("Open a file saved by “{command}” to preview its changes.", {
            command: "tradepost plan SPEC.yaml",
          })}
        </Text>
      )}
    </Stack>
  );
}

const phaseLabels = (): Record<Phase, string> => ({
  before: i18n.t("Before the plan"),
  after: i18n.t("After the plan"),
});

function PlanComparison({ plan }: { plan: Plan }) {
  const siteRoles = siteRolesOf(plan);
  const { before, after } = phaseLabels();
  const metricRow = (label: string, change: MetricChange, unit: string) => [
    label,
    ...[change.before, change.after].map((n) => (n === null ? "–" : `${i18n.number(Math.round(n))} ${unit}`)),
  ];
  const metrics = [
    metricRow(i18n.t("Monthly cost"), plan.cost, plan.currency ?? ""),
    ...(plan.roles ?? []).flatMap(({ name: role, mean_ms, p95_ms, within }) => [
      metricRow(i18n.t("{role}: mean latency", { role }), mean_ms, "ms"),
      metricRow(i18n.t("{role}: p95 latency", { role }), p95_ms, "ms"),
      metricRow(i18n.t("{role}: requests within latency target", { role }), within, "%"),
    ]),
  ];
  const sites = siteRoles.map((s) => [s.name, s.before.join(", ") || "–", s.after.join(", ") || "–"]);
  const offices = (plan.offices ?? []).map((o) => [
    o.site ? `${o.city} (${o.site})` : o.city,
    o.works_offline ? i18n.t("Yes") : i18n.t("No"),
    o.holds_all ? i18n.t("All data and the CA key") : o.holds?.join(", ") || "–",
  ]);
  return (
    <SimpleGrid cols={{ base: 1, md: 2 }} style={{ alignItems: "start" }}>
      <PlanMap siteRoles={siteRoles} phase="before" />
      <PlanMap siteRoles={siteRoles} phase="after" />
      <Table data={{ head: [i18n.t("Site"), before, after], body: sites }} />
      <Table data={{ head: [i18n.t("Metric"), before, after], body: metrics }} />
      <Table data={{ head: [after, i18n.t("Works offline"), i18n.t("Data held")], body: offices }} />
    </SimpleGrid>
  );
}

const radius = 14;

// PlanMap draws the sites before or after a plan. Masters are drawn as squares. A site that the plan adds
// has a plus sign, and one that it removes has a minus sign.
function PlanMap({ siteRoles, phase }: { siteRoles: SiteRoles[]; phase: Phase }) {
  const markers = placeMarkers(siteRoles, 2.2 * radius).filter((m) => m.node[phase].length > 0);
  return (
    <div>
      <Title order={3}>{phaseLabels()[phase]}</Title>
      <svg viewBox={`0 0 ${width} ${height}`} width="100%" role="img" aria-label={phaseLabels()[phase]}>
        <path d={coastlines} fill="var(--mantine-color-default-border)" />
        {markers.map(({ node: s, position: at }) => {
          const [color, sign] = s.before.length === 0 ? ["green", "+"] : s.after.length === 0 ? ["red", "−"] : ["gray"];
          return (
            <g key={s.name} transform={`translate(${at})`}>
              <title>{`${s.name}: ${s[phase].join(", ")}`}</title>
              <rect
                x={-radius}
                y={-radius}
                width={2 * radius}
                height={2 * radius}
                rx={s[phase].includes("master") ? radius / 4 : radius}
                fill={`var(--map-${color})`}
                stroke="var(--mantine-color-text)"
                strokeWidth={2}
              />
              <text y={8} textAnchor="middle" fontSize={24} fontWeight={700} fill="var(--map-sign)">
                {sign}
              </text>
            </g>
          );
        })}
      </svg>
    </div>
  );
}
