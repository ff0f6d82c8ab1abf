import { i18n } from "@lingui/core";
import { Fragment } from "react";
import type { FleetNode } from "../../api/fleet";
import css from "./fleet.module.css";
import { aboveOf } from "./health";

const gigabytes = (bytes: number) =>
  (bytes / 1e9).toLocaleString(i18n.locale, { style: "unit", unit: "gigabyte", maximumFractionDigits: 1 });

// Details are what only who looks after a node wants to know.
export function Details({ node: n, nodes }: { node: FleetNode; nodes: FleetNode[] }) {
  const v = n.vitals;
  if (!v) return i18n.t("It has told nothing yet.");
  const above = n.role === "replica" ? aboveOf(n, nodes) : undefined;
  const rows: [string, string | undefined][] = [
    [i18n.t("Node"), String(n.node)],
    [i18n.t("Served by"), above && `${above.site}, ${above.city ?? ""}`],
    [i18n.t("Records"), v.records?.toLocaleString(i18n.locale)],
    [
      i18n.t("Disk"),
      v.disk_free !== undefined
        ? i18n.t("{used} used, {free} free", { used: gigabytes(v.disk_used ?? 0), free: gigabytes(v.disk_free) })
        : undefined,
    ],
    [
      i18n.t("Certificate ends"),
      v.certificate_ends && new Date(v.certificate_ends).toLocaleDateString(i18n.locale, { dateStyle: "medium" }),
    ],
    [
      i18n.t("If its line is cut, people can save for"),
      v.lease === "open"
        ? i18n.t("{n, plural, one {# hour} other {# hours}}", { n: Math.floor((v.lease_seconds ?? 0) / 3600) })
        : undefined,
    ],
    [i18n.t("Program"), v.version],
    [i18n.t("Web address"), n.http_address],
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
