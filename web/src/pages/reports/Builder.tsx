import { i18n } from "@lingui/core";
import { Alert, Grid, NumberInput, Paper, Select, Skeleton, Stack, TextInput } from "@mantine/core";
import { Suspense } from "react";
import { Problem } from "../../api/client";
import type { Saved } from "../../api/reports";
import type { Entity, Schema } from "../../api/types";
import { pathsOf } from "../../ui/filter/paths";
import { pluralOf } from "../../ui/labels";
import { lazy } from "../../ui/lazy";
import { groupsOf, measuresOf, measureText } from "../../ui/report/measures";
import { groupablePaths, measureLabel } from "../../ui/report/shape";
import type { Change } from "./asked";
import { Groups } from "./Groups";
import { Measures } from "./Measures";
import { PeriodInput } from "./PeriodInput";

const FilterPanel = lazy(() => import("../../ui/filter/FilterPanel").then((m) => ({ default: m.FilterPanel })));

interface Props {
  schema: Schema;
  asked: Saved;
  fixed: boolean; // it stays with its entity
  error: Error | null;
  onChange: Change;
}

const params = ["group", "measure", "filter", "period", "sort", "limit", "currency", "rate_date"];

// Builder asks for each part of a report. What the node says of a part stands there.
export function Builder({ schema, asked, fixed, error, onChange }: Props) {
  const entity = schema.entities.find((e) => e.name === asked.entity);
  const item = error instanceof Problem ? error.item : "";
  const wrong = params.find((p) => item === p || item.startsWith(`${p} `));
  const errorOf = (param: string) => (wrong === param ? error?.message : undefined);
  const paths = entity ? groupablePaths(schema, entity) : [];
  const columns = [
    ...groupsOf(asked.group).map((g) => ({
      value: g.bucket ? `${g.path}:${g.bucket}` : g.path,
      label: paths.find((f) => f.name === g.path)?.label ?? g.path,
    })),
    ...measuresOf(asked.measure).map((m) => ({ value: m.name || measureText([m]), label: measureLabel(m, paths) })),
  ];
  const [by] = (asked.sort ?? "").split(",");
  return (
    <Paper withBorder p="md" component="section" aria-label={i18n.t("What the report is about")}>
      <Grid gap="md">
        <Grid.Col span={{ base: 12, sm: 6, lg: 3 }}>
          <Stack gap="sm">
            <Select
              label={i18n.t("Records")}
              description={fixed ? i18n.t("For other records make a new report.") : undefined}
              data={countable(schema.entities)}
              value={asked.entity}
              disabled={fixed}
              searchable
              allowDeselect={false}
              onChange={(to) =>
                to && onChange({ entity: to, group: "", measure: "count", filter: "", period: "", sort: "" })
              }
            />
            {entity && (
              <PeriodInput
                paths={paths}
                period={asked.period}
                error={errorOf("period")}
                onChange={(period) => onChange({ period })}
              />
            )}
          </Stack>
        </Grid.Col>
        <Grid.Col span={{ base: 12, sm: 6, lg: 4 }}>
          <Groups
            paths={paths}
            text={asked.group}
            error={errorOf("group")}
            onChange={(group) => onChange({ group, sort: "" })}
          />
        </Grid.Col>
        <Grid.Col span={{ base: 12, lg: 5 }}>
          <Measures
            paths={paths}
            text={asked.measure}
            error={errorOf("measure")}
            onChange={(measure) => onChange({ measure, sort: "" })}
          />
        </Grid.Col>
        <Grid.Col span={12}>
          {entity && (
            <Suspense fallback={<Skeleton height={30} />}>
              <FilterPanel
                key={asked.entity}
                entity={asked.entity}
                fields={pathsOf(schema, entity)}
                filter={asked.filter ?? ""}
                error={errorOf("filter")}
                onChange={(filter) => onChange({ filter })}
              />
            </Suspense>
          )}
        </Grid.Col>
        <Grid.Col span={{ base: 12, xs: 6, lg: 4 }}>
          <Select
            label={i18n.t("Sort by")}
            placeholder={i18n.t("As the groups follow each other")}
            clearable
            error={errorOf("sort")}
            data={columns.flatMap((c) => [
              { value: `-${c.value}`, label: i18n.t("{column}, the largest first", { column: c.label }) },
              { value: c.value, label: i18n.t("{column}, the smallest first", { column: c.label }) },
            ])}
            value={by || null}
            onChange={(sort) => onChange({ sort: sort ?? "" })}
          />
        </Grid.Col>
        <Grid.Col span={{ base: 6, xs: 3, lg: 2 }}>
          <NumberInput
            label={i18n.t("Rows at most")}
            min={1}
            max={10_000}
            allowDecimal={false}
            error={errorOf("limit")}
            value={asked.limit ?? ""}
            onChange={(limit) => onChange({ limit: Number(limit) || undefined })}
          />
        </Grid.Col>
        <Grid.Col span={{ base: 6, xs: 3, lg: 2 }}>
          <TextInput
            label={i18n.t("In one currency")}
            placeholder="EUR"
            maxLength={3}
            error={errorOf("currency") ?? errorOf("rate_date")}
            value={asked.currency ?? ""}
            onChange={(e) => {
              const text = e.currentTarget.value;
              onChange({ currency: text === "own" ? text : text.toUpperCase() });
            }}
          />
        </Grid.Col>
        {error && !wrong && (
          <Grid.Col span={12}>
            <Alert color="red">{error.message}</Alert>
          </Grid.Col>
        )}
      </Grid>
    </Paper>
  );
}

// countable are the entities by the names of their records.
const countable = (entities: Entity[]) =>
  entities
    .filter((e) => !e.system)
    .map((e) => ({ value: e.name, label: pluralOf(e) }))
    .toSorted((a, b) => new Intl.Collator(i18n.locale).compare(a.label, b.label));
