import { draggable } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { i18n } from "@lingui/core";
import { Group, Menu } from "@mantine/core";
import { memo, useEffect, useRef, useState } from "react";
import type { Entity, Field, Item } from "../../api/types";
import { optionsOf } from "../../ui/entry";
import { choiceOf } from "../../ui/labels";
import { titleOf } from "../../ui/title";
import { textOf } from "../../ui/Value";
import { valueIn } from "./board";
import { TitleLink } from "./Cell";
import classes from "./list.module.css";

const most = 3; // values on a card

interface Props {
  entity: Entity;
  by: Field;
  fields: Field[];
  item: Item;
  onMove: (item: Item, to: string) => void;
}

export const BoardCard = memo(({ entity, by, fields, item, onMove }: Props) => {
  const card = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (card.current) return draggable({ element: card.current, getInitialData: () => ({ card: item }) });
  }, [item]);
  const values = fields
    .filter((f) => f !== by && !entity.title.includes(f.name))
    .map((f) => ({ name: f.name, text: textOf(f, item[f.name]) }));
  const here = valueIn(item, by);
  return (
    <li ref={card} className={classes.boardCard} data-card={item.id}>
      <Group wrap="nowrap" justify="space-between" align="flex-start" gap={4}>
        <TitleLink entity={entity} item={item} />
        <Moves {...{ by, here }} title={titleOf(entity, item)} onMove={(to) => onMove(item, to)} />
      </Group>
      {values
        .filter(({ text }) => text !== "")
        .slice(0, most)
        .map(({ name, text }) => (
          <div key={name} className={classes.cardValue}>
            {text}
          </div>
        ))}
    </li>
  );
});

interface MovesProps {
  by: Field;
  here: string;
  title: string;
  onMove: (to: string) => void;
}

// Moves offers the other columns, to who does not drag. The menu is made when it is wanted: a board has
// hundreds of cards.
function Moves({ by, here, title, onMove }: MovesProps) {
  const [wanted, setWanted] = useState(false);
  const button = (
    <button
      type="button"
      className={classes.moves}
      aria-haspopup="menu"
      aria-label={i18n.t("Move {title} to…", { title })}
      onClick={() => setWanted(true)}
    >
      ⋮
    </button>
  );
  if (!wanted) return button;
  return (
    <Menu defaultOpened shadow="md" position="bottom-end">
      <Menu.Target>{button}</Menu.Target>
      <Menu.Dropdown>
        <Menu.Label>{i18n.t("Move to…")}</Menu.Label>
        {optionsOf(by, here || undefined)
          .filter((o) => o.value !== here)
          .map((o) => (
            <Menu.Item key={o.value} onClick={() => onMove(o.value)}>
              {choiceOf(by, o.value)}
            </Menu.Item>
          ))}
      </Menu.Dropdown>
    </Menu>
  );
}
