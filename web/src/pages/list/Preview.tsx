import { i18n } from "@lingui/core";
import { ActionIcon, CloseButton, Group, Stack, Text } from "@mantine/core";
import { useHotkeys } from "@mantine/hooks";
import { useEffect, useRef } from "react";
import { useItem } from "../../api/hooks";
import type { Entity } from "../../api/types";
import { Avatar } from "../../ui/Avatar";
import { FieldValue, hasValue } from "../../ui/FieldValue";
import { Icon } from "../../ui/Icon";
import { fieldsNamed } from "../../ui/labels";
import { RowsSkeleton } from "../../ui/Panel";
import { RecordLink } from "../../ui/RecordLink";
import { titleOf } from "../../ui/title";
import { timelineEntities } from "../record/events";
import { RecordTimeline } from "../record/RecordTimeline";
import classes from "./list.module.css";

interface Props {
  entity: Entity;
  id?: string; // undefined while the row is loading
  index: number;
  count: number;
  onMove: (index: number) => void;
  onClose: () => void;
}

// Preview shows one record of a list beside it. J and K move to the next and the previous record.
export function Preview({ entity, id = "", index, count, onMove, onClose }: Props) {
  const { data: item, error } = useItem(entity.name, id);
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    panel.current?.focus();
    return () => opener?.focus({ preventScroll: true });
  }, []);
  const move = (step: number) => () => index + step >= 0 && index + step < count && onMove(index + step);
  useHotkeys([
    ["j", move(1)],
    ["k", move(-1)],
    ["Escape", onClose],
  ]);
  const { header, list, card } = entity.effective_layout;
  const names = new Set([...(header ?? []), ...(list ?? []), ...(card ?? []), "description"]);
  const fields = fieldsNamed(entity, [...names]).filter(
    (f) => item && hasValue(item, f) && !entity.title.includes(f.name),
  );
  const title = item ? titleOf(entity, item) || entity.label : "";
  return (
    <aside ref={panel} tabIndex={-1} className={classes.preview} aria-label={i18n.t("Preview")}>
      <Group gap={4} wrap="nowrap">
        <ActionIcon variant="default" aria-label={i18n.t("Previous record")} disabled={index === 0} onClick={move(-1)}>
          <Icon name="up" />
        </ActionIcon>
        <ActionIcon
          variant="default"
          aria-label={i18n.t("Next record")}
          disabled={index === count - 1}
          onClick={move(1)}
        >
          <Icon name="down" />
        </ActionIcon>
        <Text size="xs" c="dimmed" flex={1} ms="xs">
          {i18n.t("{n, number} of {count, number}", { n: index + 1, count })}
        </Text>
        <CloseButton onClick={onClose} />
      </Group>
      {error && (
        <Text c="red" role="alert">
          {error.message}
        </Text>
      )}
      {!item && !error && <RowsSkeleton rows={6} />}
      {item && (
        <Stack gap="sm" mt="sm" key={id}>
          <h2 className={classes.previewTitle}>
            <Avatar entity={entity.name} title={title} size={32} />
            <RecordLink entity={entity.name} id={id}>
              {title}
            </RecordLink>
          </h2>
          <dl className={classes.previewFields}>
            {fields.map((f) => (
              <div key={f.name}>
                <dt>{f.label}</dt>
                <dd>
                  <FieldValue field={f} item={item} />
                </dd>
              </div>
            ))}
          </dl>
          {timelineEntities.has(entity.name) && <RecordTimeline entity={entity.name} id={id} />}
        </Stack>
      )}
    </aside>
  );
}
