import { i18n } from "@lingui/core";
import { Alert, Button, FileButton, Group, SimpleGrid, Stack, Table, Text, Title } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { get } from "../../api/client";
import { type Change, type Moment, type Plan, planOf, type Stand, standsOf } from "./plan";
import { coasts, height, placed, width } from "./world";

// Placement shows where nodes stand before and after a plan, and what that gains and costs.
export function Placement() {
  const [opened, setOpened] = useState<{ name: string; plan?: Plan }>();
  const open = async (file: File | null) => file && setOpened({ name: file.name, plan: planOf(await file.text()) });
  const { data: applied } = useQuery({
    queryKey: ["list", "node", "placement"], // it is kept in the record of a node
    queryFn: ({ signal }) => get("placement", {}, signal),
  });
  const plan = opened ? opened.plan : applied?.plan;
  return (
    <Stack component="section" aria-labelledby="placement">
      <Group justify="space-between">
        <Title order={2} id="placement">
          {i18n.t("Placement plan")}
        </Title>
        <FileButton onChange={open}>
          {(props) => (
            <Button variant="default" {...props}>
              {i18n.t("Open a plan")}
            </Button>
          )}
        </FileButton>
      </Group>
      {opened && !plan && <Alert color="red">{i18n.t("{name} is not a plan.", { name: opened.name })}</Alert>}
      {!opened && applied?.plan && (
        <Text role="status">
          {i18n.t("The plan that was applied last. Steps done: {done} of {steps}.", {
            done: applied.done,
            steps: applied.steps,
          })}{" "}
          {applied.reason}
        </Text>
      )}
      {plan ? (
        <Comparison plan={plan} />
      ) : (
        <Text size="sm">
          {i18n.t("Open a file that “{command}” has saved, and see what it would change.", {
            command: "tradepost placement plan",
          })}
        </Text>
      )}
    </Stack>
  );
}

const moments = (): Record<Moment, string> => ({ before: i18n.t("Before the plan"), after: i18n.t("After the plan") });

function Comparison({ plan }: { plan: Plan }) {
  const stands = standsOf(plan);
  const { before, after } = moments();
  const row = (label: string, change: Change, unit: string) => [
    label,
    ...[change.before, change.after].map((n) => (n === null ? "–" : `${i18n.number(Math.round(n))} ${unit}`)),
  ];
  const figures = [
    row(i18n.t("Cost a month"), plan.cost, plan.currency ?? ""),
    ...(plan.roles ?? []).flatMap(({ name: role, mean_ms, p95_ms, within }) => [
      row(i18n.t("{role}: mean round trip", { role }), mean_ms, "ms"),
      row(i18n.t("{role}: 95th percentile", { role }), p95_ms, "ms"),
      row(i18n.t("{role}: requests within the target", { role }), within, "%"),
    ]),
  ];
  const sites = stands.map((s) => [s.name, s.before.join(", ") || "–", s.after.join(", ") || "–"]);
  return (
    <SimpleGrid cols={{ base: 1, md: 2 }} style={{ alignItems: "start" }}>
      <Sketch stands={stands} moment="before" />
      <Sketch stands={stands} moment="after" />
      <Table data={{ head: [i18n.t("Site"), before, after], body: sites }} />
      <Table data={{ head: [i18n.t("Gain and cost"), before, after], body: figures }} />
    </SimpleGrid>
  );
}

const radius = 14;

// Sketch draws the sites of one moment: masters square, and with a sign those that come or go.
function Sketch({ stands, moment }: { stands: Stand[]; moment: Moment }) {
  const marks = placed(stands, 2.2 * radius).filter((m) => m.node[moment].length > 0);
  return (
    <div>
      <Title order={3}>{moments()[moment]}</Title>
      <svg viewBox={`0 0 ${width} ${height}`} width="100%" role="img" aria-label={moments()[moment]}>
        <path d={coasts} fill="var(--mantine-color-default-border)" />
        {marks.map(({ node: s, at }) => {
          const [color, sign] = s.before.length === 0 ? ["green", "+"] : s.after.length === 0 ? ["red", "−"] : ["gray"];
          return (
            <g key={s.name} transform={`translate(${at})`}>
              <title>{`${s.name}: ${s[moment].join(", ")}`}</title>
              <rect
                x={-radius}
                y={-radius}
                width={2 * radius}
                height={2 * radius}
                rx={s[moment].includes("master") ? radius / 4 : radius}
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
