import { i18n } from "@lingui/core";
import { ActionIcon, Button, Group, MultiSelect, SegmentedControl, Select, Skeleton, Text } from "@mantine/core";
import { useLocalStorage, useMediaQuery } from "@mantine/hooks";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { Suspense, useEffect, useRef, useState } from "react";
import { useSchema } from "../../api/hooks";
import { browserTimeZone } from "../../api/timeZone";
import type { Schema } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { dateFormat } from "../../ui/format";
import { lazy } from "../../ui/lazy";
import { ButtonLink } from "../../ui/links";
import { PageHeader } from "../../ui/Panel";
import classes from "./calendar.module.css";
import { addPeriods, dayOf, startOfDay, type View, views, visibleDays } from "./days";
import { EntryList } from "./EntryList";
import { calendarSources, defaultSources, useColleagues, useEntries } from "./entries";
import { Month, meetingDefaults } from "./Month";
import { MoveContext, useReschedule } from "./reschedule";
import { TimeGrid } from "./TimeGrid";

const Subscribe = lazy(() => import("./Subscribe"));

export function CalendarPage() {
  const schema = useSchema();
  if (schema.data) return <Calendar schema={schema.data} />;
  return <Skeleton height={400} aria-label={i18n.t("Loading")} />;
}

interface CalendarParams {
  view?: View;
  date?: string;
}

const readImmediately = { getInitialValueInEffect: false };

function Calendar({ schema }: { schema: Schema }) {
  const params = useSearch({ from: "/agenda" });
  const navigate = useNavigate();
  const isNarrowScreen = useMediaQuery("(max-width: 48em)", undefined, readImmediately);
  const [preferredView, setPreferredView] = useLocalStorage<View>({
    key: "tradepost.agenda",
    defaultValue: isNarrowScreen ? "agenda" : "week",
    ...readImmediately,
  });
  const [sourceKeys, setSourceKeys] = useLocalStorage<string[]>({
    key: "tradepost.agenda.of",
    defaultValue: defaultSources,
    ...readImmediately,
  });
  const [owner, setOwner] = useLocalStorage({
    key: "tradepost.agenda.whose",
    defaultValue: "mine",
    ...readImmediately,
  });
  const view = views.find((v) => v === params.view) ?? preferredView;
  const date = /^\d{4}-\d\d-\d\d$/.test(String(params.date)) ? String(params.date) : dayOf(new Date());
  const days = visibleDays(view, date);
  const sources = calendarSources(schema);
  const colleagues = useColleagues();
  const ownerID = owner === "branch" ? undefined : owner === "mine" ? colleagues.me?.id : owner;
  const entryQuery = useEntries(
    sources.filter((s) => sourceKeys.includes(s.key)),
    days,
    ownerID,
    colleagues.ready,
  );
  const [rescheduledEntries, move] = useReschedule(entryQuery.entries);
  const entries = rescheduledEntries.toSorted((a, b) => (a.startsAt?.getTime() ?? 0) - (b.startsAt?.getTime() ?? 0));
  const updateParams = (to: CalendarParams) => {
    if (to.view) setPreferredView(to.view);
    navigate({ to: "/agenda", search: { view, date, ...to }, replace: true, resetScroll: false });
  };
  useShortcuts((key) => {
    const shortcutView = views[Number(key) - 1];
    if (shortcutView) updateParams({ view: shortcutView });
    else if (key === "t") updateParams({ date: dayOf(new Date()) });
    else if (key === "ArrowLeft") updateParams({ date: addPeriods(view, date, -1) });
    else if (key === "ArrowRight") updateParams({ date: addPeriods(view, date, 1) });
    else if (key === "c")
      navigate({
        to: "/$entity/new",
        params: { entity: "activity" },
        search: meetingDefaults(date, 9 * 60),
      });
    else return false;
    return true;
  });
  const [subscribing, setSubscribing] = useState(false);
  const zone = browserTimeZone();
  return (
    <div className={classes.page}>
      <div aria-live="polite">
        <PageHeader
          title={periodTitle(view, days, date)}
          actions={
            <>
              <Button variant="default" onClick={() => setSubscribing(true)}>
                {i18n.t("Subscribe")}
              </Button>
              <ButtonLink to="/$entity/new" params={{ entity: "activity" }} search={meetingDefaults(date, 9 * 60)}>
                {i18n.t("New")}
              </ButtonLink>
            </>
          }
        />
      </div>
      <Group gap="xs">
        <ActionIcon
          variant="default"
          size="md"
          aria-label={i18n.t("Previous")}
          onClick={() => updateParams({ date: addPeriods(view, date, -1) })}
        >
          ‹
        </ActionIcon>
        <Button variant="default" size="xs" onClick={() => updateParams({ date: dayOf(new Date()) })}>
          {i18n.t("Today")}
        </Button>
        <ActionIcon
          variant="default"
          size="md"
          aria-label={i18n.t("Next")}
          onClick={() => updateParams({ date: addPeriods(view, date, 1) })}
        >
          ›
        </ActionIcon>
        <SegmentedControl
          size="xs"
          aria-label={i18n.t("View as")}
          data={views.map((value) => ({ value, label: viewLabel(value) }))}
          value={view}
          onChange={(to) => updateParams({ view: to as View })}
        />
        <Select
          size="xs"
          w={170}
          aria-label={i18n.t("Calendar owner")}
          searchable
          allowDeselect={false}
          data={[
            { value: "mine", label: i18n.t("Mine") },
            { value: "branch", label: i18n.t("Everyone") },
            ...colleagues.all
              .filter((u) => u !== colleagues.me)
              .map((u) => ({ value: u.id, label: String(u.name ?? u.email) })),
          ]}
          value={owner}
          onChange={(to) => setOwner(to ?? "mine")}
        />
        <MultiSelect
          size="xs"
          miw={260}
          aria-label={i18n.t("Calendars to show")}
          placeholder={sourceKeys.length === 0 ? i18n.t("Calendars to show") : undefined}
          data={sources.map((s) => ({ value: s.key, label: s.label }))}
          value={sourceKeys}
          searchable
          maxValues={8}
          onChange={setSourceKeys}
        />
      </Group>
      <Suspense>{subscribing && <Subscribe onClose={() => setSubscribing(false)} />}</Suspense>
      <ErrorAlert error={entryQuery.error} />
      <MoveContext value={move}>
        {view === "month" ? (
          <Month {...{ days, date, entries }} />
        ) : view === "agenda" ? (
          <EntryList {...{ days, entries }} />
        ) : (
          <TimeGrid {...{ days, entries }} />
        )}
      </MoveContext>
      <Text size="xs">
        {i18n.t("Times are shown in your time zone ({zone}).", { zone: zone.replaceAll("_", " ") })}{" "}
        {entryQuery.more && i18n.t("Some events are not shown. Select a shorter date range or fewer calendars.")}
      </Text>
    </div>
  );
}

function viewLabel(view: View): string {
  switch (view) {
    case "day":
      return i18n.t("Day");
    case "week":
      return i18n.t("Week");
    case "month":
      return i18n.t("Month");
    case "agenda":
      return i18n.t("List");
  }
}

function periodTitle(view: View, days: string[], date: string): string {
  const [first = date, last = date] = [days[0], days.at(-1)];
  if (view === "month") return dateFormat({ month: "long", year: "numeric" }).format(startOfDay(date));
  if (view === "day") return dateFormat({ dateStyle: "full" }).format(startOfDay(date));
  return dateFormat({ day: "numeric", month: "long", year: "numeric" }).formatRange(
    startOfDay(first),
    startOfDay(last),
  );
}

// useShortcuts handles single-key shortcuts on this page, unless the user is typing or has turned them
// off. handleKey returns true if the key is a shortcut.
function useShortcuts(handleKey: (key: string) => boolean) {
  const [enabled] = useLocalStorage({ key: "tradepost.keys", defaultValue: true, ...readImmediately });
  const handleKeyRef = useRef(handleKey);
  handleKeyRef.current = handleKey;
  useEffect(() => {
    if (!enabled) return;
    let lastKey = "";
    const onKeyDown = (event: KeyboardEvent) => {
      const previousKey = lastKey;
      lastKey = event.key;
      if (
        event.defaultPrevented ||
        event.ctrlKey ||
        event.metaKey ||
        event.altKey ||
        event.shiftKey ||
        previousKey === "g"
      )
        return;
      const target = event.target as HTMLElement;
      if (
        target.closest?.(
          "input, textarea, select, [role=dialog], [role=menu], [role=listbox], [role=combobox], [role=radiogroup]",
        )
      )
        return;
      if (handleKeyRef.current(event.key)) event.preventDefault();
    };
    document.addEventListener("keydown", onKeyDown);
    return () => document.removeEventListener("keydown", onKeyDown);
  }, [enabled]);
}
