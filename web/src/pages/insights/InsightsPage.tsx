import { i18n } from "@lingui/core";
import { Stack } from "@mantine/core";
import { useNavigate, useParams } from "@tanstack/react-router";
import { Suspense } from "react";
import { useSchema } from "../../api/hooks";
import { DateInput } from "../../ui/DateInput";
import { EmptyState, PageHeader, RowsSkeleton, Tab, TabBar } from "../../ui/Panel";
import classes from "./insights.module.css";
import { tabs } from "./tabs";
import { useSetting } from "./useAnalysis";

// InsightsPage shows one analysis at a time. The as-of date and the source apply to all of them.
export function InsightsPage() {
  const { tab } = useParams({ strict: false });
  const navigate = useNavigate();
  const [asOf, setAsOf] = useSetting("as_of");
  const [source] = useSetting("source");
  const entities = useSchema().data?.entities;
  if (!entities) return <RowsSkeleton />;
  const readable = new Set(entities.flatMap((e) => [e.name, ...e.fields.map((f) => `${e.name}.${f.name}`)]));
  const visible = tabs.filter((t) =>
    ["order", "invoice"].some((sale) => t.needs.every((name) => readable.has(name.replace("{sale}", sale)))),
  );
  const current = visible.find((t) => t.id === tab) ?? visible[0];
  const search = { as_of: asOf || undefined, source: source || undefined };
  const open = (id: string) => navigate({ to: "/insights/$tab", params: { tab: id }, search: search });
  return (
    <Stack gap="sm">
      <PageHeader
        title={i18n.t("Insights")}
        actions={
          !current?.ownPeriod && (
            <DateInput
              key={current?.id}
              size="xs"
              className={classes.inline}
              label={i18n.t("As of")}
              value={asOf}
              onChange={setAsOf}
            />
          )
        }
      />
      {current ? (
        <>
          <TabBar label={i18n.t("Insights")}>
            {visible.map((t) => (
              <Tab key={t.id} active={t === current} onClick={() => open(t.id)}>
                {t.label()}
              </Tab>
            ))}
          </TabBar>
          <Suspense key={current.id} fallback={<RowsSkeleton />}>
            <current.Content />
          </Suspense>
        </>
      ) : (
        <EmptyState
          icon="trend"
          title={i18n.t("No analyses available")}
          hint={i18n.t("Ask an administrator for access to orders or opportunities.")}
        />
      )}
    </Stack>
  );
}
