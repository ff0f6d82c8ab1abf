import { i18n } from "@lingui/core";
import { Anchor, Badge, Button, Checkbox, Chip, Group, Paper, Stack, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { queryClient, useEntity } from "../../api/hooks";
import type { Overview } from "../../api/overview";
import { etagOf, updateRecord } from "../../api/records";
import type { Item } from "../../api/types";
import { titleOf } from "../../ui/title";
import { textOf } from "../../ui/Value";
import { ActivityComposer } from "./ActivityComposer";
import { channelOf, eventsOf, type TimelineEvent } from "./events";
import css from "./record.module.css";

interface Props {
  parentEntity: string;
  id: string;
  overview: Overview;
  onMore?: () => void;
}

// CustomerTimeline is the timeline of an account or contact.
export function CustomerTimeline({ parentEntity, id, overview, onMore }: Props) {
  return (
    <EventList
      parentEntity={parentEntity}
      id={id}
      events={eventsOf(overview)}
      more={overview.activities.more > 0}
      onMore={onMore}
    />
  );
}

interface EventListProps {
  parentEntity: string;
  id: string;
  events: TimelineEvent[]; // newest first
  more: boolean; // more events exist
  onMore?: () => void; // undefined if no more can be loaded here
}

// EventList shows the form for logging an activity, followed by the timeline events. The user can filter
// the events by channel (see channelOf).
export function EventList({ parentEntity, id, events, more, onMore }: EventListProps) {
  const activityEntity = useEntity("activity");
  const [channel, setChannel] = useState("");
  const channels = [...new Set(events.map(channelOf))];
  const visibleEvents = events.filter((event) => channel === "" || channelOf(event) === channel);
  return (
    <Paper component="section" withBorder p="md" aria-label={i18n.t("Timeline")}>
      <Title order={2} size="h5" mb="xs">
        {i18n.t("Timeline")}
      </Title>
      {activityEntity && <ActivityComposer activity={activityEntity} parentEntity={parentEntity} id={id} />}
      {channels.length > 1 && (
        <Chip.Group value={channel} onChange={(value) => setChannel(String(value))}>
          <Group gap={6} mt="md" role="radiogroup" aria-label={i18n.t("Filter by type")}>
            <Chip size="xs" value="">
              {i18n.t("All")}
            </Chip>
            {channels.map((name) => (
              <Chip key={name} size="xs" value={name}>
                <ChannelLabel name={name} />
              </Chip>
            ))}
          </Group>
        </Chip.Group>
      )}
      <Stack gap="xs" mt="md" component="ol" p={0} m={0}>
        {visibleEvents.slice(0, onMore ? 10 : undefined).map((event) => (
          <EventRow key={event.item.id} event={event} />
        ))}
      </Stack>
      {onMore && (more || visibleEvents.length > 10) && (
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
          search={{ filter: `${parentEntity} == "${id}"`, sort: "-at" } as never}
        >
          {i18n.t("View all activities")}
        </Anchor>
      )}
    </Paper>
  );
}

// ChannelLabel renders the schema's label for a value returned by channelOf.
function ChannelLabel({ name }: { name: string }) {
  const kindField = useEntity("activity")?.fields.find((f) => f.name === "kind");
  const entity = useEntity(name);
  return <>{entity?.label ?? (kindField ? textOf(kindField, name) : name)}</>;
}

function EventRow({ event: { entity: name, item, at } }: { event: TimelineEvent }) {
  const entity = useEntity(name);
  if (!entity) return null;
  const fieldText = (field: string) => {
    const f = entity.fields.find((f) => f.name === field);
    return f ? textOf(f, item[field]) : "";
  };
  const occurredAt = at.length === 10 ? new Date(`${at}T00:00:00`) : new Date(at);
  const typeLabel = name === "activity" ? fieldText("kind") : entity.label;
  const isTask = name === "activity" && item.kind === "task";
  const details = [
    fieldText("direction"),
    fieldText("contact"),
    fieldText("result"),
    name === "activity" ? fieldText("owner") : fieldText("status"),
  ];
  const stageChange =
    name === "stage_change" && [fieldText("from_stage"), fieldText("to_stage")].filter(Boolean).join(" → ");
  return (
    <Stack component="li" gap={0} className={css.event}>
      <Group gap="xs">
        <Badge variant="light" tt="none" color={isTask && !item.done ? "orange" : undefined}>
          {typeLabel}
        </Badge>
        <Text size="sm" c="dimmed">
          {occurredAt.toLocaleString(
            i18n.locale,
            at.length === 10 ? { dateStyle: "medium" } : { dateStyle: "medium", timeStyle: "short" },
          )}
        </Text>
        {isTask && <DoneCheckbox item={item} due={fieldText("due_date")} />}
      </Group>
      {stageChange ? (
        <Text size="sm">{stageChange}</Text>
      ) : (
        <Anchor
          component={Link}
          to="/$entity/$id"
          params={{ entity: name, id: item.id } as never}
          size="sm"
          c="var(--mantine-color-text)"
        >
          {titleOf(entity, item) || typeLabel}
        </Anchor>
      )}
      <Text size="sm" c="dimmed">
        {details.filter(Boolean).join(" · ")}
      </Text>
    </Stack>
  );
}

// DoneCheckbox completes or reopens a task.
function DoneCheckbox({ item, due }: { item: Item; due: string }) {
  const toggle = useMutation({
    mutationFn: (done: boolean) => updateRecord("activity", item.id, etagOf(item), { done }),
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["item"] }),
  });
  const done = toggle.isPending ? toggle.variables : item.done === true;
  return (
    <Checkbox
      size="xs"
      my={6}
      checked={done}
      onChange={(event) => toggle.mutate(event.currentTarget.checked)}
      label={done || !due ? i18n.t("Done") : i18n.t("Due {date}", { date: due })}
      error={toggle.error?.message}
    />
  );
}
