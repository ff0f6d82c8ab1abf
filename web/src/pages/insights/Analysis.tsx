import { i18n } from "@lingui/core";
import { Stack } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Problem, type WithRevision } from "../../api/client";
import { serverText } from "../../api/errorText";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { LeftOut } from "../../ui/FieldValue";
import { EmptyState, RowsSkeleton } from "../../ui/Panel";
import { AsOf } from "../../ui/report/AsOf";
import { BasisNote, coverageText } from "../../ui/report/Coverage";
import classes from "./insights.module.css";
import { sourceOf } from "./source";

// Analysis shows the result of useAnalysis and how fresh it is, or why there is no result.
export function Analysis<T>(props: {
  query: UseQueryResult<WithRevision<T>>;
  alternative?: ReactNode; // what to use if the data gives no result
  children: (result: T) => ReactNode;
}) {
  const { data, error, isPlaceholderData } = props.query;
  if (error) return <AnalysisError error={error} alternative={props.alternative} />;
  if (!data) return <RowsSkeleton rows={6} />;
  const basis = data.data as Basis;
  return (
    <Stack gap="sm" className={classes.result} aria-busy={isPlaceholderData}>
      <BasisNote text={[basis.source && sourceOf(basis).note, coverageText(basis)].join(" ").trim()} />
      <MissingRates of={basis} />
      {props.children(data.data)}
      <AsOf rev={data.rev} asOf={data.asOf} />
    </Stack>
  );
}

type Basis = Pick<Api["Forecast"], "missing_rates" | "coverage" | "source">;

const MissingRates = ({ of: { missing_rates: missing = [] } }: { of: Basis }) => (
  <LeftOut
    records={missing.reduce((n, m) => n + m.records, 0)}
    currencies={[...new Set(missing.map((m) => m.currency))]}
  />
);

// AnalysisError shows too little data, or a fit that did not converge, as an answer instead of a failure.
export function AnalysisError({ error, alternative }: { error: Error; alternative?: ReactNode }) {
  const titles: Record<string, string> = {
    insufficient_data: i18n.t("Not enough data"),
    not_converged: i18n.t("No reliable result"),
  };
  const title = error instanceof Problem && titles[error.code];
  if (!title) return <ErrorAlert error={error} />;
  const reason = serverText(error.detail.replace("not enough data: ", ""));
  const nextStep = i18n.t("Add more records, or widen the filter or the period.");
  const hint = `${reason.charAt(0).toUpperCase()}${reason.slice(1)}. ${nextStep}`;
  return (
    <EmptyState icon="trend" title={title} hint={hint}>
      {alternative}
    </EmptyState>
  );
}

// Settings is the row of inputs above a result.
export const Settings = ({ children }: { children: ReactNode }) => <div className={classes.settings}>{children}</div>;

// Columns puts panels side by side if they fit.
export const Columns = ({ children }: { children: ReactNode }) => <div className={classes.columns}>{children}</div>;

// Figures is a row of key numbers.
export const Figures = ({ items }: { items: [label: string, value: ReactNode][] }) => (
  <dl className={classes.figures}>
    {items.map(([label, value]) => (
      <div key={label}>
        <dt>{label}</dt>
        <dd>{value}</dd>
      </div>
    ))}
  </dl>
);
