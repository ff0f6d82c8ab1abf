import { draggable } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { i18n } from "@lingui/core";
import { Group, Menu } from "@mantine/core";
import { memo, useEffect, useRef, useState } from "react";
import type { Entity, Field, Item } from "../../api/types";
import { optionsOf } from "../../ui/inputValue";
import { choiceLabel } from "../../ui/labels";
import { titleOf } from "../../ui/title";
import { textOf } from "../../ui/Value";
import { choiceValueOf } from "./board";
import { TitleLink } from "./Cell";
import classes from "./list.module.css";

const maxValues = 3; // values per card

interface Props {
  entity: Entity;
  groupField: Field;
  fields: Field[];
  item: Item;
  onMove: (item: Item, to: string) => void;
}

export const BoardCard = memo(({ entity, groupField, fields, item, onMove }: Props) => {
  const card = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (card.current) return draggable({ element: card.current, getInitialData: () => ({ card: item }) });
  }, [item]);
  const values = fields
    .filter((f) => f !== groupField && !entity.title.includes(f.name))
    .map((f) => ({ name: f.name, text: textOf(f, item[f.name]) }));
  const current = choiceValueOf(item, groupField);
  return (
    <li ref={card} className={classes.boardCard} data-card={item.id}>
      <Group wrap="nowrap" justify="space-between" align="flex-start" gap={4}>
        <TitleLink entity={entity} item={item} />
        <MoveMenu
          groupField={groupField}
          current={current}
          title={titleOf(entity, item)}
          onMove={(to) => onMove(item, to)}
        />
      </Group>
      {values
        .filter(({ text }) => text !== "")
        .slice(0, maxValues)
        .map(({ name, text }) => (
          <div key={name} className={classes.cardValue}>
            {text}
          </div>
        ))}
    </li>
  );
});

interface MoveMenuProps {
  groupField: Field;
  current: string;
  title: string;
  onMove: (to: string) => void;
}

// MoveMenu is the alternative to dragging a card. The menu is mounted on demand, because a board has
// hundreds of cards.
function MoveMenu({ groupField, current, title, onMove }: MoveMenuProps) {
  const [mounted, setMounted] = useState(false);
  const button = (
    <button
      type="button"
      className={classes.moves}
      aria-haspopup="menu"
      aria-label={i18n.t("Move {title} to…", { title })}
      onClick={() => setMounted(true)}
    >
      ⋮
    </button>
  );
  if (!mounted) return button;
  return (
    <Menu defaultOpened shadow="md" position="bottom-end">
      <Menu.Target>{button}</Menu.Target>
      <Menu.Dropdown>
        <Menu.Label>{i18n.t("Move to…")}</Menu.Label>
        {optionsOf(groupField, current || undefined)
          .filter((o) => o.value !== current)
          .map((o) => (
            <Menu.Item key={o.value} onClick={() => onMove(o.value)}>
              {choiceLabel(groupField, o.value)}
            </Menu.Item>
          ))}
      </Menu.Dropdown>
    </Menu>
  );
}
