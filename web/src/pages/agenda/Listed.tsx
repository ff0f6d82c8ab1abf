import { i18n } from "@lingui/core";
import { Text, Title } from "@mantine/core";
import classes from "./agenda.module.css";
import { begin } from "./days";
import { EntryLink } from "./EntryLink";
import type { Entry } from "./entries";

// Listed shows what comes, day by day, and leaves out days with nothing.
export function Listed({ days, entries }: { days: string[]; entries: Entry[] }) {
  const filled = days.filter((day) => entries.some((e) => e.day === day));
  if (filled.length === 0) return <Text>{i18n.t("There is nothing in these days.")}</Text>;
  return filled.map((day) => (
    <section key={day}>
      <Title order={2} size="sm" mt="xs">
        {begin(day).toLocaleDateString(i18n.locale, { weekday: "long", day: "numeric", month: "long" })}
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
