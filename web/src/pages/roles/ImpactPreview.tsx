import { i18n } from "@lingui/core";
import { Card, List, Stack, Text, Title } from "@mantine/core";
import type { ReactNode } from "react";
import { type Effect, isGain } from "./effects";
import { actionLabel, levelLabel } from "./labels";
import classes from "./roles.module.css";

interface Props {
  effects: Effect[];
  nameOf: (entity: string) => string;
  fieldLabel: (entity: string, field: string) => string;
  children: ReactNode;
}

const truncateList = (names: string[], limit: number): string =>
  names.length > limit
    ? i18n.t("{some} and {n} more", { some: names.slice(0, limit).join(", "), n: names.length - limit })
    : names.join(", ");

// ImpactPreview shows how unsaved permission changes would affect users.
export function ImpactPreview({ effects, nameOf, fieldLabel, children }: Props) {
  const describeEffect = (e: Effect): string => {
    const userNames = truncateList(
      e.users.map((u) => u.name || u.email),
      3,
    );
    const entityNames = truncateList(e.entities.map(nameOf), 3);
    if (e.field) {
      const field = `${entityNames}, ${fieldLabel(e.entities[0] ?? "", e.field)}`;
      return isGain(e)
        ? i18n.t("{who}: can now view {field}", { who: userNames, field })
        : i18n.t("{who}: can no longer view {field}", { who: userNames, field });
    }
    const [action, from, to] = [actionLabel(e.action), levelLabel(e.from), levelLabel(e.to)];
    return i18n.t("{who}: {action} access to {what} changes from {from} to {to}", {
      who: userNames,
      action,
      what: entityNames,
      from,
      to,
    });
  };
  const renderGroup = (title: string, list: Effect[]) =>
    list.length > 0 && (
      <div>
        <Text fw={600}>{title}</Text>
        <List size="sm">
          {list.map((e) => (
            <List.Item key={describeEffect(e)}>{describeEffect(e)}</List.Item>
          ))}
        </List>
      </div>
    );
  return (
    <Card withBorder component="section" aria-labelledby="effects" className={classes.effects}>
      <Stack gap="sm">
        <Title order={2} size="h4" id="effects">
          {i18n.t("Impact of this change")}
        </Title>
        <div aria-live="polite">
          {effects.length === 0 && <Text>{i18n.t("No active users are affected.")}</Text>}
          {renderGroup(
            i18n.t("Access removed"),
            effects.filter((e) => !isGain(e)),
          )}
          {renderGroup(i18n.t("Access granted"), effects.filter(isGain))}
        </div>
        {children}
      </Stack>
    </Card>
  );
}
