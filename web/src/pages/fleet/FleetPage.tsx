import { i18n } from "@lingui/core";
import { Alert, AspectRatio, Badge, Button, Stack, Table, Text, Title } from "@mantine/core";
import { Suspense, useState } from "react";
import { type FleetNode, useFleet } from "../../api/fleet";
import { useMay } from "../../api/who";
import { ago } from "../../ui/ago";
import { lazy } from "../../ui/lazy";
import { place } from "./cities";
import { Details } from "./Details";
import css from "./fleet.module.css";
import { healthOf, isCut, timeOf } from "./health";

const WorldMap = lazy(() => import("./WorldMap").then((m) => ({ default: m.WorldMap })));
const Placement = lazy(() => import("./Placement").then((m) => ({ default: m.Placement })));

const order = ["red", "yellow", "gray", "green"];

// FleetPage shows how every node is, as far as this one has heard, and how old that news is.
export function FleetPage() {
  const fleet = useFleet();
  const administers = useMay("administer");
  const [chosen, setChosen] = useState<number>();
  const nodes = (fleet.data ?? []).filter((n) => n.status !== "removed");
  const here = nodes.find((n) => n.self);
  const rank = (n: FleetNode) => order.indexOf(healthOf(n, here).color);
  const listed = [...nodes].sort((a, b) => rank(a) - rank(b) || a.node - b.node);
  const unplaced = nodes.filter((n) => !place(n.city));
  const choose = (node: number) => setChosen(chosen === node ? undefined : node);
  return (
    <Stack className={css.page}>
      <Title order={1}>{i18n.t("Branches and lines")}</Title>
      {fleet.error && <Alert color="red">{fleet.error.message}</Alert>}
      {here && <div role="status">{summary(nodes, here)}</div>}
      {nodes.length > 0 && (
        <Suspense fallback={<AspectRatio ratio={960 / 395} />}>
          <WorldMap {...{ nodes, here, chosen }} onChoose={choose} />
        </Suspense>
      )}
      {unplaced.length > 0 && (
        <Text size="sm">
          {i18n.t("Not on the map, for their city is not known: {sites}", {
            sites: unplaced.map((n) => n.site).join(", "),
          })}
        </Text>
      )}
      {nodes.length > 0 && (
        <Table.ScrollContainer minWidth={760} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
          <Table aria-label={i18n.t("Nodes")} verticalSpacing="xs">
            <Table.Thead>
              <Table.Tr>
                <Table.Th>{i18n.t("Site")}</Table.Th>
                <Table.Th>{i18n.t("Health")}</Table.Th>
                <Table.Th ta="right">{i18n.t("Edits that wait")}</Table.Th>
                <Table.Th ta="right">{i18n.t("Behind")}</Table.Th>
                <Table.Th ta="right">{i18n.t("Round trip")}</Table.Th>
                <Table.Th>{i18n.t("As of")}</Table.Th>
                <Table.Td />
              </Table.Tr>
            </Table.Thead>
            <Table.Tbody>
              {listed.map((n) => (
                <Row key={n.id} {...{ nodes, here }} node={n} open={n.node === chosen} onOpen={() => choose(n.node)} />
              ))}
            </Table.Tbody>
          </Table>
        </Table.ScrollContainer>
      )}
      <Suspense>{administers && <Placement />}</Suspense>
    </Stack>
  );
}

interface RowProps {
  node: FleetNode;
  nodes: FleetNode[];
  here?: FleetNode;
  open: boolean;
  onOpen: () => void;
}

function Row({ node: n, nodes, here, open, onOpen }: RowProps) {
  const health = healthOf(n, here);
  const v = n.vitals;
  const rtt = v?.above_ms || n.rtt_ms;
  return (
    <>
      <Table.Tr>
        <Table.Th scope="row">
          {n.site} {n.self && <Text span>({i18n.t("this node")})</Text>}
          <Text size="xs" fw={400}>
            {[n.city !== n.site && n.city, roleOf(n)].filter(Boolean).join(", ")}
          </Text>
        </Table.Th>
        <Table.Td maw={360}>
          <Badge variant="dot" color={health.color} tt="none" miw="max-content">
            {health.text}
          </Badge>
          {health.advice && (
            <Text size="xs" mt={2}>
              {health.advice}
            </Text>
          )}
        </Table.Td>
        <Table.Td ta="right">{v && n.role === "replica" && <Waiting node={n} />}</Table.Td>
        <Table.Td ta="right">
          {v && n.role === "replica" && i18n.t("{seconds} s", { seconds: Math.round(v.lag_seconds ?? 0) })}
        </Table.Td>
        <Table.Td ta="right">{rtt !== undefined && i18n.t("{ms} ms", { ms: Math.round(rtt) })}</Table.Td>
        <Table.Td>{n.self ? i18n.t("now") : n.told_seconds !== undefined && since(n.told_seconds)}</Table.Td>
        <Table.Td>
          <Button
            size="compact-sm"
            variant="subtle"
            aria-expanded={open}
            aria-label={`${open ? i18n.t("Less") : i18n.t("More")}: ${n.site}, ${n.node}`}
            onClick={onOpen}
          >
            {open ? i18n.t("Less") : i18n.t("More")}
          </Button>
        </Table.Td>
      </Table.Tr>
      {open && (
        <Table.Tr>
          <Table.Td colSpan={7}>
            <Details node={n} nodes={nodes} />
          </Table.Td>
        </Table.Tr>
      )}
    </>
  );
}

function Waiting({ node }: { node: FleetNode }) {
  const { unsent = 0, oldest_unsent: oldest } = node.vitals ?? {};
  return (
    <>
      {unsent.toLocaleString(i18n.locale)}
      {oldest && unsent > 0 && <Text size="xs">{i18n.t("the first from {time}", { time: ago(oldest) })}</Text>}
    </>
  );
}

function roleOf(n: FleetNode): string {
  if (n.role === "master") return n.vitals?.leads ? i18n.t("head office, decides") : i18n.t("head office");
  return n.sync_address ? i18n.t("branch, serves others") : i18n.t("branch");
}

// since says how old news is: exactly while it is fresh, and else by the clock.
const since = (seconds: number) =>
  seconds < 120 ? i18n.t("{seconds} s ago", { seconds: Math.round(seconds) }) : timeOf(seconds);

function summary(nodes: FleetNode[], here: FleetNode): string {
  if (isCut(here)) {
    return i18n.t(
      "{site} is cut off from head office. {n, plural, =0 {No edit waits} one {# edit waits} other {# edits wait}} here to be sent. Of the others you see what was known before.",
      { site: here.site, n: here.vitals?.unsent ?? 0 },
    );
  }
  const bad = nodes.filter((n) => healthOf(n, here).color === "red").length;
  return i18n.t(
    "{bad, plural, =0 {Every node that was heard of works.} one {# node needs somebody.} other {# nodes need somebody.}}",
    {
      bad,
    },
  );
}
