import { i18n } from "@lingui/core";
import {
  ActionIcon,
  Alert,
  Button,
  Group,
  MultiSelect,
  SegmentedControl,
  Select,
  Skeleton,
  Text,
  Title,
} from "@mantine/core";
import { useLocalStorage, useMediaQuery } from "@mantine/hooks";
import { Link, useNavigate, useSearch } from "@tanstack/react-router";
import { useEffect, useRef } from "react";
import { useSchema } from "../../api/hooks";
import type { Schema } from "../../api/types";
import classes from "./agenda.module.css";
import { begin, dayOf, daysOf, turned, type View, views } from "./days";
import { sourcesOf, useColleagues, useEntries, usual } from "./entries";
import { Listed } from "./Listed";
import { Month, newAt } from "./Month";
import { MoveContext, useMoving } from "./moving";
import { Times } from "./Times";

export function AgendaPage() {
  const schema = useSchema();
  if (schema.data) return <Agenda schema={schema.data} />;
  return <Skeleton height={400} aria-label={i18n.t("Loading")} />;
}

interface Look {
  view?: View;
  date?: string;
}

const kept = { getInitialValueInEffect: false };

function Agenda({ schema }: { schema: Schema }) {
  const look = useSearch({ strict: false }) as Look;
  const go = useNavigate();
  const narrow = useMediaQuery("(max-width: 48em)", undefined, kept);
  const [liked, like] = useLocalStorage<View>({
    key: "tradepost.agenda",
    defaultValue: narrow ? "agenda" : "week",
    ...kept,
  });
  const [keys, choose] = useLocalStorage<string[]>({ key: "tradepost.agenda.of", defaultValue: usual, ...kept });
  const [whose, setWhose] = useLocalStorage({ key: "tradepost.agenda.whose", defaultValue: "mine", ...kept });
  const view = look.view && views.includes(look.view) ? look.view : liked;
  const date = /^\d{4}-\d\d-\d\d$/.test(String(look.date)) ? String(look.date) : dayOf(new Date());
  const days = daysOf(view, date);
  const all = sourcesOf(schema);
  const people = useColleagues();
  const user = whose === "branch" ? undefined : whose === "mine" ? people.me?.id : whose;
  const read = useEntries(
    all.filter((s) => keys.includes(s.key)),
    days,
    user,
    people.ready,
  );
  const [moved, move] = useMoving(read.entries);
  const entries = moved.toSorted((a, b) => (a.at?.getTime() ?? 0) - (b.at?.getTime() ?? 0));
  const show = (to: Look) => {
    if (to.view) like(to.view);
    go({ to: "/agenda", search: { view, date, ...to } as never, replace: true, resetScroll: false });
  };
  useLetters((key) => {
    const named = views[Number(key) - 1];
    if (named) show({ view: named });
    else if (key === "t") show({ date: dayOf(new Date()) });
    else if (key === "ArrowLeft") show({ date: turned(view, date, -1) });
    else if (key === "ArrowRight") show({ date: turned(view, date, 1) });
    else if (key === "c")
      go({ to: "/$entity/$id", params: { entity: "activity", id: "new" }, search: newAt(date, 9 * 60) as never });
    else return false;
    return true;
  });
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  return (
    <div className={classes.page}>
      <Group justify="space-between">
        <Title order={1} aria-live="polite">
          {titleOf(view, days, date)}
        </Title>
        <Button
          renderRoot={(props) => (
            <Link
              to="/$entity/$id"
              params={{ entity: "activity", id: "new" }}
              search={newAt(date, 9 * 60) as never}
              {...props}
            />
          )}
        >
          {i18n.t("New")}
        </Button>
      </Group>
      <Group gap="xs">
        <ActionIcon
          variant="default"
          size="md"
          aria-label={i18n.t("Earlier")}
          onClick={() => show({ date: turned(view, date, -1) })}
        >
          ‹
        </ActionIcon>
        <Button variant="default" size="xs" onClick={() => show({ date: dayOf(new Date()) })}>
          {i18n.t("Today")}
        </Button>
        <ActionIcon
          variant="default"
          size="md"
          aria-label={i18n.t("Later")}
          onClick={() => show({ date: turned(view, date, 1) })}
        >
          ›
        </ActionIcon>
        <SegmentedControl
          size="xs"
          aria-label={i18n.t("Shown as")}
          data={views.map((value) => ({ value, label: nameOf(value) }))}
          value={view}
          onChange={(to) => show({ view: to as View })}
        />
        <Select
          size="xs"
          w={170}
          aria-label={i18n.t("Whose calendar")}
          searchable
          allowDeselect={false}
          data={[
            { value: "mine", label: i18n.t("Mine") },
            { value: "branch", label: i18n.t("The whole branch") },
            ...people.all
              .filter((u) => u !== people.me)
              .map((u) => ({ value: u.id, label: String(u.name ?? u.email) })),
          ]}
          value={whose}
          onChange={(to) => setWhose(to ?? "mine")}
        />
        <MultiSelect
          size="xs"
          miw={260}
          aria-label={i18n.t("What is in it")}
          placeholder={keys.length === 0 ? i18n.t("What is in it") : undefined}
          data={all.map((s) => ({ value: s.key, label: s.label }))}
          value={keys}
          searchable
          maxValues={8}
          onChange={choose}
        />
      </Group>
      {read.error && <Alert color="red">{read.error.message}</Alert>}
      <MoveContext value={move}>
        {view === "month" ? (
          <Month {...{ days, date, entries }} />
        ) : view === "agenda" ? (
          <Listed {...{ days, entries }} />
        ) : (
          <Times {...{ days, entries }} />
        )}
      </MoveContext>
      <Text size="xs">
        {i18n.t("Times are those of {zone}, the time zone of this computer.", { zone: zone.replaceAll("_", " ") })}{" "}
        {read.more && i18n.t("There is more than can be shown. Choose fewer days, or fewer things.")}
      </Text>
    </div>
  );
}

function nameOf(view: View): string {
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

function titleOf(view: View, days: string[], date: string): string {
  const [first = date, last = date] = [days[0], days.at(-1)];
  const write = (options: Intl.DateTimeFormatOptions) => new Intl.DateTimeFormat(i18n.locale, options);
  if (view === "month") return write({ month: "long", year: "numeric" }).format(begin(date));
  if (view === "day") return write({ dateStyle: "full" }).format(begin(date));
  return write({ day: "numeric", month: "long", year: "numeric" }).formatRange(begin(first), begin(last));
}

// useLetters has single keys do something on this page, unless somebody types or has switched them off.
function useLetters(run: (key: string) => boolean) {
  const [on] = useLocalStorage({ key: "tradepost.keys", defaultValue: true, ...kept });
  const latest = useRef(run);
  latest.current = run;
  useEffect(() => {
    if (!on) return;
    let before = "";
    const press = (event: KeyboardEvent) => {
      const after = before;
      before = event.key;
      if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || event.shiftKey || after === "g")
        return;
      const at = event.target as HTMLElement;
      if (
        at.closest?.(
          "input, textarea, select, [role=dialog], [role=menu], [role=listbox], [role=combobox], [role=radiogroup]",
        )
      )
        return;
      if (latest.current(event.key)) event.preventDefault();
    };
    document.addEventListener("keydown", press);
    return () => document.removeEventListener("keydown", press);
  }, [on]);
}
