import { i18n } from "@lingui/core";
import { Button, Group, Stack, Text, Title } from "@mantine/core";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { Suspense, useRef, useState } from "react";
import { headOffice, type ReviewFilter, reviewPageSize, useReviewItems, useReviewSummary } from "../../api/reviews";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { lazy } from "../../ui/lazy";
import { RowsSkeleton } from "../../ui/Panel";
import { Decisions } from "./Decisions";
import { Filters, filterOf } from "./Filters";
import { decisionLabel } from "./labels";
import { ReviewCard } from "./ReviewCard";

const DecisionDialog = lazy(() => import("./DecisionDialog"));

// Queue shows the review items that match the filter in the URL, and the bulk decisions on them.
export function Queue({ empty }: { empty: boolean }) {
  const search = useSearch({ from: "/reviews" });
  const navigate = useNavigate({ from: "/reviews" });
  const [site, setSite] = useState<string>();
  const filter = filterOf(search);
  const title = i18n.t("Conflicts, held edits, and warnings");
  return (
    <>
      <Decisions />
      {!empty && (
        <Stack component="section" gap="sm" aria-label={title}>
          <Title order={2} size="h4">
            {title}
          </Title>
          <Filters
            search={search}
            onChange={(change) => navigate({ search: { ...search, ...change }, resetScroll: false })}
          />
          <BulkActions filter={filter} onChoose={setSite} onClear={() => navigate({ search: {} })} />
          <Items key={JSON.stringify(filter)} filter={filter} />
        </Stack>
      )}
      <Suspense>
        {site !== undefined && <DecisionDialog filter={filter} site={site} onClose={() => setSite(undefined)} />}
      </Suspense>
    </>
  );
}

const maxBranches = 3; // those with the most items; the site filter brings up any other

function BulkActions(p: { filter: ReviewFilter; onChoose: (site: string) => void; onClear: () => void }) {
  const summary = useReviewSummary(p.filter).data;
  if (!summary) return null;
  const branches = Object.entries(summary.sites)
    .filter(([site]) => site !== headOffice)
    .sort(([, a], [, b]) => b - a)
    .slice(0, maxBranches)
    .map(([site]) => site);
  const sides = summary.kinds.conflict || summary.kinds.parked ? [...branches, headOffice] : [];
  return (
    <Group gap="xs" justify="space-between">
      <Group gap="xs">
        <Text fw={600} role="status">
          {i18n.t("{n, plural, one {# matching item} other {# matching items}}", { n: summary.total })}
        </Text>
        {Object.values(p.filter).some(Boolean) && (
          <Button size="xs" variant="transparent" onClick={p.onClear}>
            {i18n.t("Clear filters")}
          </Button>
        )}
      </Group>
      {summary.total > 0 && (
        <Group gap="xs">
          {[...sides, ""].map((site) => (
            <Button key={site} size="xs" variant={site ? "outline" : "default"} onClick={() => p.onChoose(site)}>
              {decisionLabel(site)}…
            </Button>
          ))}
        </Group>
      )}
    </Group>
  );
}

function Items({ filter }: { filter: ReviewFilter }) {
  const [cursors, setCursors] = useState<string[]>([]);
  const { data, error } = useReviewItems(filter, cursors.at(-1));
  const list = useRef<HTMLDivElement>(null);
  if (data?.items.length === 0 && cursors.length > 0) setCursors([]); // the items of this page were resolved
  const turn = (to: string[]) => {
    setCursors(to);
    list.current?.parentElement?.scrollIntoView();
  };
  const page = cursors.length + 1;
  return (
    <Stack gap="sm" ref={list}>
      <ErrorAlert error={error} />
      {!data && !error && <RowsSkeleton />}
      {data?.items.map((item) => (
        <ReviewCard key={item.id} item={item} />
      ))}
      {data && (data.next || page > 1) && (
        <Group justify="center" gap="sm">
          <Button size="xs" variant="default" disabled={page === 1} onClick={() => turn(cursors.slice(0, -1))}>
            {i18n.t("Previous")}
          </Button>
          <Text size="sm">
            {i18n.t("Page {page} of {pages}", { page, pages: Math.max(page, Math.ceil(data.total / reviewPageSize)) })}
          </Text>
          <Button size="xs" variant="default" disabled={!data.next} onClick={() => turn([...cursors, data.next ?? ""])}>
            {i18n.t("Next")}
          </Button>
        </Group>
      )}
    </Stack>
  );
}
