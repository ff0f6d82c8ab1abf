import { i18n } from "@lingui/core";
import { Group, Text } from "@mantine/core";
import { useVirtualizer } from "@tanstack/react-virtual";
import { useEffect, useRef } from "react";
import { pluralOf } from "../../ui/labels";
import { Cell, TitleLink } from "./Cell";
import classes from "./list.module.css";
import type { RecordListProps } from "./RecordTable";

const maxValues = 4; // values per card

// RecordCards shows the records of a list on a narrow screen.
export function RecordCards({ entity, fields, rows: { items, count, show } }: RecordListProps) {
  const scroll = useRef<HTMLDivElement>(null);
  const virtualizer = useVirtualizer({
    count,
    getScrollElement: () => scroll.current,
    estimateSize: () => 110,
    overscan: 6,
  });
  const visible = virtualizer.getVirtualItems();
  const [from = 0, to = 0] = [visible[0]?.index, visible.at(-1)?.index];
  useEffect(() => show(from, Math.min(to + 20, count - 1)), [from, to, count, show]);
  const valueFields = fields.filter((f) => !entity.title.includes(f.name));
  return (
    <div className={classes.scroll} ref={scroll}>
      <ul
        className={classes.cards}
        style={{ height: virtualizer.getTotalSize() }}
        aria-label={i18n.t("List of {plural}", { plural: pluralOf(entity) })}
      >
        {visible.map(({ index, start }) => {
          const item = items.get(index);
          const populatedFields = item
            ? valueFields.filter((f) => item[f.name] !== undefined && item[f.name] !== null)
            : [];
          return (
            <li
              key={item?.id ?? index}
              ref={virtualizer.measureElement}
              data-index={index}
              className={`${classes.card} ${classes.placed}`}
              style={{ transform: `translateY(${start}px)` }}
            >
              {item && <TitleLink entity={entity} item={item} />}
              {populatedFields.slice(0, maxValues).map((f) => (
                <Group key={f.name} gap="xs" wrap="nowrap" justify="space-between">
                  <Text size="sm" c="dimmed">
                    {f.label}
                  </Text>
                  <Text size="sm" truncate component="div">
                    {item && <Cell field={f} item={item} />}
                  </Text>
                </Group>
              ))}
            </li>
          );
        })}
      </ul>
    </div>
  );
}
