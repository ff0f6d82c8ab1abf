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
  index: number; // position in the list
  selected: boolean;
  locked: boolean; // the row's checkbox is disabled
  starred: boolean;
  onSelect: (index: number, extendRange: boolean) => void;
  onStar: (id: string, on: boolean) => void;
}

// Row shows one record. It is memoized, so it re-renders only when its props change.
export const Row = memo(({ entity, fields, item, index, selected, locked, starred, onSelect, onStar }: Props) => {
  const title = titleOf(entity, item);
  return (
    <tr className={classes.row} aria-rowindex={index + 2} aria-selected={selected}>
      <td className={classes.check}>
        <input
          type="checkbox"
          aria-label={i18n.t("Select {title}", { title })}
          checked={selected}
          disabled={locked}
          onChange={(e) => onSelect(index, (e.nativeEvent as MouseEvent).shiftKey)}
        />
      </td>
      {fields.map((f, i) =>
        i === 0 ? (
          <td key={f.name}>
            <Star title={title} starred={starred} onToggle={() => onStar(item.id, !starred)} />
            <TitleLink entity={entity} item={item} field={f} />
          </td>
        ) : (
          <ValueCell key={f.name} field={f} item={item} entity={entity.name} />
        ),
      )}
    </tr>
  );
});

// LoadingRow is the placeholder for a record that is still loading.
export const LoadingRow = ({ index, columns }: { index: number; columns: number }) => (
  <tr className={classes.loading} aria-rowindex={index + 2} aria-busy>
    <td colSpan={columns} tabIndex={-1}>
      <span />
    </td>
  </tr>
);
