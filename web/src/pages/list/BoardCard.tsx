import { draggable } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { i18n } from "@lingui/core";
import { Menu } from "@mantine/core";
import { memo, useEffect, useRef, useState } from "react";
import type { Entity, Field, Item } from "../../api/types";
import { Icon } from "../../ui/Icon";
import { optionsOf } from "../../ui/inputValue";
import { choiceLabel } from "../../ui/labels";
import { Tag } from "../../ui/Tag";
import { titleOf } from "../../ui/title";
import { choiceValueOf } from "./board";
import { CardBody } from "./CardBody";
import { TitleLink } from "./Cell";
import classes from "./list.module.css";
import { quietDays } from "./quiet";

interface Props {
  entity: Entity;
  groupField: Field;
  item: Item;
  quiet: boolean;
  onMove: (item: Item, to: string) => void;
}

export const BoardCard = memo(({ entity, groupField, item, quiet, onMove }: Props) => {
  const card = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (!card.current) return;
    for (const link of card.current.querySelectorAll("a")) link.draggable = false; // or the browser drags the link alone
    return draggable({ element: card.current, getInitialData: () => ({ card: item }) });
  }, [item]);
  const current = choiceValueOf(item, groupField);
  return (
    <li ref={card} className={classes.boardCard} data-card={item.id}>
      <div className={classes.cardHead}>
        <TitleLink entity={entity} item={item} />
        <MoveMenu
          groupField={groupField}
          current={current}
          title={titleOf(entity, item)}
          onMove={(to) => onMove(item, to)}
        />
      </div>
      <CardBody entity={entity} item={item} omit={groupField.name} />
      {quiet && <Tag color="orange">{i18n.t("No activity for {days} days", { days: quietDays })}</Tag>}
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
      className={classes.iconButton}
      aria-haspopup="menu"
      aria-label={i18n.t("Move {title} to…", { title })}
      onClick={() => setMounted(true)}
    >
      <Icon name="more" />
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
