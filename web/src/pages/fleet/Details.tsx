import { i18n } from "@lingui/core";
import { Table } from "@mantine/core";
import { Fragment } from "react";
import type { FleetNode } from "../../api/fleet";
import { formatDate, numberLocale } from "../../ui/format";
import { formatSize } from "../../ui/size";
import css from "./fleet.module.css";
import { formatAge, upstreamOf } from "./health";

const formatGigabytes = (bytes: number) =>
  (bytes / 1e9).toLocaleString(i18n.locale, { style: "unit", unit: "gigabyte", maximumFractionDigits: 1 });

// NodeDetails shows a node's technical details for operators.
export function NodeDetails({ node: n, nodes }: { node: FleetNode; nodes: FleetNode[] }) {
  const report = n.report;
  if (!report) return i18n.t("This node has not reported its status yet.");
  const upstream = n.role === "replica" ? upstreamOf(n, nodes) : undefined;
  const unlockMethods = {
    tpm: i18n.t("Automatically (TPM)"),
    password: i18n.t("With a manager’s password"),
    unlock_key: i18n.t("Only by calling head office"),
    none: i18n.t("Only by reconnecting"),
  };
  const rows: [string, string | undefined][] = [
    [i18n.t("Node"), String(n.node)],
    [i18n.t("Last report"), n.last_report_seconds === undefined ? undefined : formatAge(n.last_report_seconds)],
    [i18n.t("Upstream node"), upstream && `${upstream.site}, ${upstream.city ?? ""}`],
    [i18n.t("Records"), report.records?.toLocaleString(numberLocale())],
    [
      i18n.t("Disk"),
      report.disk_free !== undefined
        ? i18n.t("{used} used, {free} free", {
            used: formatGigabytes(report.disk_used ?? 0),
            free: formatGigabytes(report.disk_free),
          })
        : undefined,
    ],
    [i18n.t("Certificate expires"), report.certificate_expires_at && formatDate(report.certificate_expires_at)],
    [
      i18n.t("Offline editing time left"),
      report.lease === "open" || report.lease === "expiring"
        ? i18n.t("{n, plural, one {# hour} other {# hours}}", { n: Math.floor((report.lease_seconds ?? 0) / 3600) })
        : undefined,
    ],
    [i18n.t("Unlocks after an offline restart"), report.offline_unlock && unlockMethods[report.offline_unlock]],
    [i18n.t("Second copy"), n.role !== "replica" ? undefined : report.second_copy ? i18n.t("Yes") : i18n.t("No")],
    [i18n.t("Version"), report.version],
    [i18n.t("URL"), n.url],
  ];
  return (
    <dl className={css.details}>
      {rows.map(
        ([label, text]) =>
          text && (
            <Fragment key={label}>
              <dt>{label}</dt>
              <dd>{text}</dd>
            </Fragment>
          ),
      )}
    </dl>
  );
}

// TrafficByDay shows a branch's traffic with other nodes, newest day first.
export function TrafficByDay({ node }: { node: FleetNode }) {
  const days = node.report?.traffic;
  if (!days) return null;
  return (
    <Table maw={520} mt="sm" aria-label={i18n.t("Traffic by day (UTC)")}>
      <Table.Thead>
        <Table.Tr>
          <Table.Th>{i18n.t("Traffic by day (UTC)")}</Table.Th>
          <Table.Th ta="right">{i18n.t("Data received")}</Table.Th>
          <Table.Th ta="right">{i18n.t("Data sent")}</Table.Th>
          <Table.Th ta="right">{i18n.t("Total")}</Table.Th>
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody>
        {[...days].reverse().map((day) => (
          <Table.Tr key={day.date}>
            <Table.Td>{formatDate(day.date.slice(0, 10))}</Table.Td>
            <Table.Td ta="right">{formatSize(day.received)}</Table.Td>
            <Table.Td ta="right">{formatSize(day.sent)}</Table.Td>
            <Table.Td ta="right">{formatSize(day.received + day.sent)}</Table.Td>
          </Table.Tr>
        ))}
      </Table.Tbody>
    </Table>
  );
}
