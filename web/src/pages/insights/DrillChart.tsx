import { i18n } from "@lingui/core";
import { Skeleton } from "@mantine/core";
import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, Suspense } from "react";
import { lazy } from "../../ui/lazy";
import type { Chart, ChartKind } from "../../ui/report/chart";
import classes from "../../ui/report/report.module.css";

const ChartCanvas = lazy(() => import("../../ui/report/ChartCanvas"));

interface Props {
  kind: ChartKind;
  chart: Chart<{ filter: string }>; // each row has the filter for the records behind its value
  entity: string;
  height?: number; // in pixels
  children?: ReactNode; // the same data as a table, unless the page already shows one
}

// DrillChart draws a chart. Clicking a value opens the list of its records.
export function DrillChart({ entity, height = 280, children, ...props }: Props) {
  const navigate = useNavigate();
  return (
    <>
      <Suspense fallback={<Skeleton height={height} />}>
        <ChartCanvas
          {...props}
          height={height}
          onOpen={({ filter }) => navigate({ to: "/$entity", params: { entity }, search: { filter } })}
        />
      </Suspense>
      {children && (
        <details className={classes.numbers}>
          <summary>{i18n.t("Show data")}</summary>
          {children}
        </details>
      )}
    </>
  );
}
