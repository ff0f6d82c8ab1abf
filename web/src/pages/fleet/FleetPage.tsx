import { i18n } from "@lingui/core";
import { AspectRatio, Badge, Button, Stack, Table, Text } from "@mantine/core";
import { Suspense, useState } from "react";
import { useHasPrivilege } from "../../api/currentUser";
import { type FleetNode, useFleet } from "../../api/fleet";
import { pendingChanges, useCurrentStatus } from "../../api/hooks";
import { formatTrafficToday, progressRows } from "../../shell/syncProgress";
import { CodeSpans } from "../../ui/CodeSpans";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { numberLocale } from "../../ui/format";
import { lazy } from "../../ui/lazy";
import { PageHeader } from "../../ui/Panel";
import { formatRelativeTime } from "../../ui/relativeTime";
import { NodeDetails, TrafficByDay } from "./Details";
import css from "./fleet.module.css";
import { distinctName, formatAge, healthOf, isOffline } from "./health";

const WorldMap = lazy(() => import("./WorldMap").then((m) => ({ default: m.WorldMap })));
const UnlockKey = lazy(() => import("./UnlockKey").then((m) => ({ default: m.UnlockKey })));
const ImportCopy = lazy(() => import("./ImportCopy").then((m) => ({ default: m.ImportCopy })));
const Approval = lazy(() => import("./Approval").then((m) => ({ default: m.Approval })));
const Placement = lazy(() => import("./Placement").then((m) => ({ default: m.Placement })));

const severityOrder = ["red", "yellow", "gray", "green"];

const asUnknown = (n: FleetNode): FleetNode => ({
  ...n,
  reachability: "unknown",
  last_seen_seconds: undefined,
  sync: undefined,
});

// FleetPage shows the health of every node and its last contact.
export function FleetPage() {
  const fleet = useFleet({ live: true });
  const pending = pendingChanges(useCurrentStatus().data);
  const isAdmin = useHasPrivilege("administer");
  const [selected, setSelected] = useState<number>();
  const members = (fleet.data ?? []).filter((n) => n.status !== "removed");
  // While the node that serves this page does not respond, its last answer says nothing about the present.
  const nodes = fleet.failureCount > 0 || fleet.isError ? members.map(asUnknown) : members;
  const currentNode = nodes.find((n) => n.self);
  const severityRank = (n: FleetNode) => severityOrder.indexOf(healthOf(n, currentNode).color);
  const sorted = [...nodes].sort((a, b) => severityRank(a) - severityRank(b) || a.node - b.node);
  const nodesNotOnMap = nodes.filter((n) => !n.latitude && !n.longitude);
  const toggleSelected = (node: number) => setSelected(selected === node ? undefined : node);
  return (
    <Stack className={css.page}>
      <PageHeader title={i18n.t("Sync status")} />
      <ErrorAlert error={fleet.error} />
      {currentNode && <div role="status">{fleetSummary(nodes, currentNode, pending)}</div>}
      <Suspense>
        {isAdmin && nodes.map((n) => (n.enrollment || n.requested_url) && <Approval key={n.id} node={n} />)}
      </Suspense>
      {nodes.length > 0 && (
        <Suspense fallback={<AspectRatio ratio={960 / 395} />}>
          <WorldMap nodes={nodes} currentNode={currentNode} selected={selected} onSelect={toggleSelected} />
        </Suspense>
      )}
      {nodesNotOnMap.length > 0 && (
        <Text size="sm">
          {i18n.t("Not shown on the map (unknown city): {sites}", {
            sites: [...new Set(nodesNotOnMap.map((n) => n.site))].join(", "),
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
                <Table.Th ta="right">{i18n.t("Pending changes")}</Table.Th>
                <Table.Th ta="right">{i18n.t("Lag")}</Table.Th>
                <Table.Th ta="right">{i18n.t("Latency")}</Table.Th>
                <Table.Th ta="right">{i18n.t("Traffic today")}</Table.Th>
                <Table.Th>{i18n.t("Last seen")}</Table.Th>
                <Table.Td />
              </Table.Tr>
            </Table.Thead>
            <Table.Tbody>
              {sorted.map((n) => (
                <NodeRow
                  key={n.id}
                  nodes={nodes}
                  currentNode={currentNode}
                  node={n}
                  open={n.node === selected}
                  onOpen={() => toggleSelected(n.node)}
                />
              ))}
            </Table.Tbody>
          </Table>
        </Table.ScrollContainer>
      )}
      <Suspense>{isAdmin && currentNode?.role === "master" && <ImportCopy />}</Suspense>
      <Suspense>{isAdmin && <Placement />}</Suspense>
    </Stack>
  );
}

interface RowProps {
  node: FleetNode;
  nodes: FleetNode[];
  currentNode?: FleetNode;
  open: boolean;
  onOpen: () => void;
}

function NodeRow({ node: n, nodes, currentNode, open, onOpen }: RowProps) {
  const health = healthOf(n, currentNode);
  const reachable = n.reachability === "reachable";
  const report = reachable ? n.report : undefined;
  const rtt = reachable ? report?.upstream_rtt_ms || n.rtt_ms : undefined;
  return (
    <>
      <Table.Tr>
        <Table.Th scope="row">
          {n.site} {n.self && <Text span>({i18n.t("this node")})</Text>}
          <Text size="xs" fw={400}>
            {[n.city !== n.site && n.city, roleLabel(n), distinctName(n, nodes)].filter(Boolean).join(", ")}
          </Text>
        </Table.Th>
        <Table.Td maw={360}>
          <Badge variant="dot" color={health.color} tt="none" miw="max-content">
            {health.text}
          </Badge>
          {health.advice && (
            <Text size="xs" mt={2}>
              <CodeSpans text={health.advice} />
            </Text>
          )}
          {progressRows(n.sync).map(([label, value]) => (
            <Text key={label} size="xs">
              {label}: {value}
            </Text>
          ))}
        </Table.Td>
        <Table.Td ta="right">{report && n.role === "replica" && <PendingChanges node={n} />}</Table.Td>
        <Table.Td ta="right">
          {report && n.role === "replica" && i18n.t("{seconds} s", { seconds: Math.round(report.lag_seconds ?? 0) })}
        </Table.Td>
        <Table.Td ta="right">{rtt !== undefined && i18n.t("{ms} ms", { ms: Math.round(rtt) })}</Table.Td>
        <Table.Td ta="right">{formatTrafficToday(n.report?.traffic)}</Table.Td>
        <Table.Td>
          {n.self && reachable ? i18n.t("now") : n.last_seen_seconds !== undefined && formatAge(n.last_seen_seconds)}
        </Table.Td>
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
          <Table.Td colSpan={8}>
            <NodeDetails node={n} nodes={nodes} />
            <Suspense>
              <UnlockKey node={n} />
            </Suspense>
            <TrafficByDay node={n} />
          </Table.Td>
        </Table.Tr>
      )}
    </>
  );
}

function PendingChanges({ node }: { node: FleetNode }) {
  const { pending = 0, oldest_pending: oldest } = node.report ?? {};
  return (
    <>
      {pending.toLocaleString(numberLocale())}
      {oldest && pending > 0 && <Text size="xs">{i18n.t("Oldest: {time}", { time: formatRelativeTime(oldest) })}</Text>}
    </>
  );
}

function roleLabel(n: FleetNode): string {
  if (n.role === "master") return n.report?.is_leader ? i18n.t("master, leader") : i18n.t("master");
  return n.sync_address ? i18n.t("branch, relay") : i18n.t("branch");
}

function fleetSummary(nodes: FleetNode[], currentNode: FleetNode, pending: number): string {
  if (isOffline(currentNode)) {
    return i18n.t(
      "{site} is offline. {n, plural, =0 {No changes} one {# change} other {# changes}} pending. The status of the other nodes is unknown.",
      { site: currentNode.site, n: pending },
    );
  }
  const unhealthyCount = nodes.filter((n) => healthOf(n, currentNode).needsAttention).length;
  const unknownCount = nodes.filter((n) => n.health.state === "unknown").length;
  if (unhealthyCount === 0 && unknownCount > 0) {
    return i18n.t("{n, plural, one {The status of # node is unknown} other {The status of # nodes is unknown}}", {
      n: unknownCount,
    });
  }
  return i18n.t("{bad, plural, =0 {All nodes healthy} one {# node needs attention} other {# nodes need attention}}", {
    bad: unhealthyCount,
  });
}
