import { i18n } from "@lingui/core";
import { Skeleton, Text } from "@mantine/core";
import { useNavigate } from "@tanstack/react-router";
import { Suspense, useMemo } from "react";
import { useSchema } from "../../api/hooks";
import type { Asked, Result, Shown } from "../../api/reports";
import { lazy } from "../lazy";
import { BigNumber } from "./BigNumber";
import { chartOf } from "./chart";
import { Pivot } from "./Pivot";
import { ReportTable } from "./ReportTable";
import classes from "./report.module.css";
import { type Row, type Shape, shapeOf } from "./shape";

// Drawings come when the first is to be seen: most pages have none.
const Drawing = lazy(() => import("./Drawing"));
const CountryMap = lazy(() => import("./CountryMap"));

interface Props {
  asked: Asked;
  shown: Shown;
  result: Result;
  name: string;
  height?: number; // of drawings, in pixels
}

// ReportView shows what a report gives. What it cannot be shown as it is as a table.
export function ReportView({ asked, shown, result, name, height = 260 }: Props) {
  const schema = useSchema().data;
  const shape = useMemo(() => schema && shapeOf(schema, asked, result), [schema, asked, result]);
  if (!shape) return null;
  return (
    <>
      {shape.rows.length === 0 && shape.groups.length > 0 ? (
        <Text size="sm" c="dimmed">
          {i18n.t("There is nothing to show yet.")}
        </Text>
      ) : (
        <Shaped shape={shape} entity={asked.entity} shown={fitting(shown, shape)} name={name} height={height} />
      )}
      <LeftOut result={result} />
    </>
  );
}

// fitting is how a report can be shown that has so many groups.
export function fitting(shown: Shown, shape: Pick<Shape, "groups">): Shown {
  const groups = shape.groups.length;
  if (shown === "number") return groups === 0 ? shown : "table";
  if (shown === "pivot") return groups === 2 ? shown : "table";
  const most = shown === "funnel" || shown === "map" ? 1 : 2;
  return groups === 0 || groups > most ? "table" : shown;
}

function Shaped(props: { shape: Shape; entity: string; shown: Shown; name: string; height: number }) {
  const { shape, entity, shown, name, height } = props;
  const navigate = useNavigate();
  const chart = useMemo(() => (shape.groups.length > 0 ? chartOf(shape) : undefined), [shape]);
  const open = (row: Row) => navigate({ to: `/${entity}`, search: { filter: row.filter } as never });
  if (shown === "number") return <BigNumber entity={entity} shape={shape} />;
  if (shown === "pivot") return <Pivot entity={entity} shape={shape} label={name} />;
  const table = <ReportTable entity={entity} shape={shape} label={name} />;
  if (shown === "table" || !chart) return table;
  return (
    <>
      <Suspense fallback={<Skeleton height={height} />}>
        {shown === "map" ? (
          <CountryMap shape={shape} onOpen={open} />
        ) : (
          <Drawing kind={shown} chart={chart} height={height} onOpen={open} />
        )}
      </Suspense>
      <details className={classes.numbers}>
        <summary>{i18n.t("The numbers of “{name}”", { name })}</summary>
        {table}
      </details>
    </>
  );
}

function LeftOut({ result }: { result: Result }) {
  const unrated = result.unrated?.reduce((sum, u) => sum + u.records, 0);
  const notes: [string, number | undefined][] = [
    [i18n.t("Further rows that only the total counts"), result.omitted],
    [i18n.t("Records left out because their currencies differ"), result.mixed],
    [i18n.t("Records left out because there is no exchange rate"), unrated],
  ];
  const said = notes.flatMap(([text, n]) => (n ? [`${text}: ${n.toLocaleString(i18n.locale)}.`] : []));
  if (said.length === 0) return null;
  return (
    <Text size="xs" c="dimmed">
      {said.join(" ")}
    </Text>
  );
}
