import { i18n } from "@lingui/core";
import { Anchor, Badge, Button, Checkbox, Chip, Group, Paper, Stack, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { queries, useEntity } from "../../api/hooks";
import type { Overview } from "../../api/overview";
import { change, tokenOf } from "../../api/records";
import type { Item } from "../../api/types";
import { titleOf } from "../../ui/title";
import { textOf } from "../../ui/Value";
import { Composer } from "./Composer";
import { channelOf, type Event, eventsOf } from "./events";
import css from "./record.module.css";

interface Props {
  of: string;
  id: string;
  overview: Overview;
  onMore?: () => void;
}

// Timeline is what happened with a customer.
export function Timeline({ of, id, overview, onMore }: Props) {
  return <Events of={of} id={id} events={eventsOf(overview)} more={overview.activities.more > 0} onMore={onMore} />;
}

interface EventsProps {
  of: string;
  id: string;
  events: Event[]; // the newest first
  more: boolean; // there are others than those
  onMore?: () => void; // undefined: no more can be had here
}

// Events shows what happened, on all channels or on one, and takes down what has happened now.
export function Events({ of, id, events, more, onMore }: EventsProps) {
  const activity = useEntity("activity");
  const [channel, setChannel] = useState("");
  const channels = [...new Set(events.map(channelOf))];
  const shown = events.filter((event) => channel === "" || channelOf(event) === channel);
  return (
    <Paper component="section" withBorder p="md" aria-label={i18n.t("Timeline")}>
      <Title order={2} size="h5" mb="xs">
        {i18n.t("Timeline")}
      </Title>
      {activity && <Composer activity={activity} of={of} id={id} />}
      {channels.length > 1 && (
        <Chip.Group value={channel} onChange={(value) => setChannel(String(value))}>
          <Group gap={6} mt="md" role="radiogroup" aria-label={i18n.t("What to show")}>
            <Chip size="xs" value="">
              {i18n.t("All")}
            </Chip>
            {channels.map((name) => (
              <Chip key={name} size="xs" value={name}>
                <Channel name={name} />
              </Chip>
            ))}
          </Group>
        </Chip.Group>
      )}
      <Stack gap="xs" mt="md" component="ol" p={0} m={0}>
        {shown.slice(0, onMore ? 10 : undefined).map((event) => (
          <Entry key={event.item.id} event={event} />
        ))}
      </Stack>
      {onMore && (more || shown.length > 10) && (
        <Button variant="subtle" size="compact-sm" mt="xs" onClick={onMore}>
          {i18n.t("Show more")}
        </Button>
      )}
      {!onMore && more && (
        <Anchor
          component={Link}
          size="sm"
          to="/$entity"
          params={{ entity: "activity" } as never}
          search={{ filter: `${of} == "${id}"`, sort: "-at" } as never}
        >
          {i18n.t("All calls, notes and tasks")}
        </Anchor>
      )}
    </Paper>
  );
}

// Channel is the name of what channelOf returns, as the schema has it.
function Channel({ name }: { name: string }) {
  const kinds = useEntity("activity")?.fields.find((f) => f.name === "kind");
  const entity = useEntity(name);
  return <>{entity?.label ?? (kinds ? textOf(kinds, name) : name)}</>;
}

function Entry({ event: { entity: name, item, at } }: { event: Event }) {
  const entity = useEntity(name);
  if (!entity) return null;
  const text = (field: string) => {
    const f = entity.fields.find((f) => f.name === field);
    return f ? textOf(f, item[field]) : "";
  };
  const day = at.length === 10 ? new Date(`${at}T00:00:00`) : new Date(at);
  const what = name === "activity" ? text("kind") : entity.label;
  const task = name === "activity" && item.kind === "task";
  const about = [
    text("direction"),
    text("contact"),
    text("result"),
    name === "activity" ? text("owner") : text("status"),
  ];
  const moved = name === "stage_change" && [text("from_stage"), text("to_stage")].filter(Boolean).join(" → ");
  return (
    <Stack component="li" gap={0} className={css.event}>
      <Group gap="xs">
        <Badge variant="light" tt="none" color={task && !item.done ? "orange" : undefined}>
          {what}
        </Badge>
        <Text size="sm" c="dimmed">
          {day.toLocaleString(
            i18n.locale,
            at.length === 10 ? { dateStyle: "medium" } : { dateStyle: "medium", timeStyle: "short" },
          )}
        </Text>
        {task && <Done item={item} due={text("due_date")} />}
      </Group>
      {moved ? (
        <Text size="sm">{moved}</Text>
      ) : (
        <Anchor
          component={Link}
          to="/$entity/$id"
          params={{ entity: name, id: item.id } as never}
          size="sm"
          c="var(--mantine-color-text)"
        >
          {titleOf(entity, item) || what}
        </Anchor>
      )}
      <Text size="sm" c="dimmed">
        {about.filter(Boolean).join(" · ")}
      </Text>
    </Stack>
  );
}

// Done ticks a task off, or says that it is to be done after all.
function Done({ item, due }: { item: Item; due: string }) {
  const turn = useMutation({
    mutationFn: (done: boolean) => change("activity", item.id, tokenOf(item), { done }),
    onSettled: () => queries.invalidateQueries({ queryKey: ["item"] }),
  });
  const done = turn.isPending ? turn.variables : item.done === true;
  return (
    <Checkbox
      size="xs"
      my={6}
      checked={done}
      onChange={(event) => turn.mutate(event.currentTarget.checked)}
      label={done || !due ? i18n.t("Done") : i18n.t("to do until {date}", { date: due })}
      error={turn.error?.message}
    />
  );
}
