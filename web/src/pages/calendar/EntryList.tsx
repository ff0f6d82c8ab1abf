import { i18n } from "@lingui/core";
import { Text, Title } from "@mantine/core";
import { formatDate } from "../../ui/format";
import { EmptyState } from "../../ui/Panel";
import classes from "./calendar.module.css";
import { EntryLink } from "./EntryLink";
import type { Entry } from "./entries";

// EntryList lists entries by day, skipping empty days.
export function EntryList({ days, entries }: { days: string[]; entries: Entry[] }) {
  const daysWithEntries = days.filter((day) => entries.some((e) => e.day === day));
  if (daysWithEntries.length === 0)
    return (
      <EmptyState
        icon="calendar"
        title={i18n.t("No events in this date range.")}
        hint={i18n.t("Choose other dates, or add a meeting or a task.")}
      />
    );
  return daysWithEntries.map((day) => (
    <section key={day}>
      <Title order={2} size="sm" mt="xs">
        {formatDate(day, { weekday: "long", day: "numeric", month: "long" })}
      </Title>
      <ul className={classes.list}>
        {entries
          .filter((e) => e.day === day)
          .map((e) => (
            <li key={e.id} className={classes.line}>
              <Text size="xs">{e.source.label}</Text>
              <EntryLink entry={e} />
            </li>
          ))}
      </ul>
    </section>
  ));
}
