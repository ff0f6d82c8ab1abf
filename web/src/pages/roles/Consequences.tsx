import { i18n } from "@lingui/core";
import { Card, List, Stack, Text, Title } from "@mantine/core";
import type { ReactNode } from "react";
import { type Effect, gains } from "./effects";
import classes from "./roles.module.css";
import { actionLabel, levelLabel } from "./words";

interface Props {
  found: Effect[];
  nameOf: (entity: string) => string;
  fieldOf: (entity: string, field: string) => string;
  children: ReactNode;
}

const few = (names: string[], most: number): string =>
  names.length > most
    ? i18n.t("{some} and {n} more", { some: names.slice(0, most).join(", "), n: names.length - most })
    : names.join(", ");

// Consequences says what a change does to people, before it is saved.
export function Consequences({ found, nameOf, fieldOf, children }: Props) {
  const sentence = (e: Effect): string => {
    const who = few(
      e.users.map((u) => u.name || u.email),
      3,
    );
    const what = few(e.entities.map(nameOf), 3);
    if (e.field) {
      const field = `${what}, ${fieldOf(e.entities[0] ?? "", e.field)}`;
      return gains(e)
        ? i18n.t("{who}: sees from now on {field}", { who, field })
        : i18n.t("{who}: does not see any more {field}", { who, field });
    }
    const [action, from, to] = [actionLabel(e.action), levelLabel(e.from), levelLabel(e.to)];
    return i18n.t("{who}: {action} {what}: {to} instead of {from}", { who, action, what, from, to });
  };
  const part = (title: string, list: Effect[]) =>
    list.length > 0 && (
      <div>
        <Text fw={600}>{title}</Text>
        <List size="sm">
          {list.map((e) => (
            <List.Item key={sentence(e)}>{sentence(e)}</List.Item>
          ))}
        </List>
      </div>
    );
  return (
    <Card withBorder component="section" aria-labelledby="effects" className={classes.effects}>
      <Stack gap="sm">
        <Title order={2} size="h4" id="effects">
          {i18n.t("What this changes")}
        </Title>
        <div aria-live="polite">
          {found.length === 0 && <Text>{i18n.t("For nobody who works here now.")}</Text>}
          {part(
            i18n.t("Who loses"),
            found.filter((e) => !gains(e)),
          )}
          {part(i18n.t("Who gains"), found.filter(gains))}
        </div>
        {children}
      </Stack>
    </Card>
  );
}
