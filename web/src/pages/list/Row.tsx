import { i18n } from "@lingui/core";
import { memo } from "react";
import type { Entity, Field, Item } from "../../api/types";
import { Star } from "../../ui/Star";
import { titleOf } from "../../ui/title";
import { TitleLink } from "./Cell";
import classes from "./list.module.css";
import { ValueCell } from "./ValueCell";

interface Props {
  entity: Entity;
  fields: Field[];
  item: Item;
  index: number; // in the list
  chosen: boolean;
  locked: boolean; // it cannot be chosen
  starred: boolean;
  onChoose: (index: number, through: boolean) => void;
  onStar: (id: string, on: boolean) => void;
}

// Row shows a record. It is drawn anew only if the record is another one.
export const Row = memo(({ entity, fields, item, index, chosen, locked, starred, onChoose, onStar }: Props) => {
  const title = titleOf(entity, item);
  return (
    <tr className={classes.row} aria-rowindex={index + 2} aria-selected={chosen}>
      <td className={classes.check}>
        <input
          type="checkbox"
          aria-label={i18n.t("Choose {title}", { title })}
          checked={chosen}
          disabled={locked}
          onChange={(e) => onChoose(index, (e.nativeEvent as MouseEvent).shiftKey)}
        />
      </td>
      {fields.map((f, i) =>
        i === 0 ? (
          <td key={f.name}>
            <Star title={title} on={starred} onTurn={() => onStar(item.id, !starred)} />
            <TitleLink entity={entity} item={item} field={f} />
          </td>
        ) : (
          <ValueCell key={f.name} field={f} item={item} entity={entity.name} />
        ),
      )}
    </tr>
  );
});

// Coming stands for a record that is being read.
export const Coming = ({ index, columns }: { index: number; columns: number }) => (
  <tr className={classes.coming} aria-rowindex={index + 2} aria-busy>
    <td colSpan={columns} tabIndex={-1}>
      <span />
    </td>
  </tr>
);
