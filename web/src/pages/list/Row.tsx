import { i18n } from "@lingui/core";
import { memo } from "react";
import { isAdditive, type Totals } from "../../api/totals";
import type { Entity, Field, Item } from "../../api/types";
import { Canceled, LeftOut, Sum } from "../../ui/FieldValue";
import { Star } from "../../ui/Star";
import { titleOf } from "../../ui/title";
import { PreviewButton, TitleLink } from "./Cell";
import { titleColumnFields } from "./columns";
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
  previewed: boolean;
  onPreview: (index: number) => void;
  onSelect: (index: number, extendRange: boolean) => void;
  onStar: (id: string, on: boolean) => void;
}

// Row shows one record. It is memoized, so it re-renders only when its props change.
export const Row = memo(
  ({ entity, fields, item, index, selected, locked, starred, previewed, onSelect, onStar, onPreview }: Props) => {
    const title = titleOf(entity, item);
    return (
      <tr
        className={classes.row}
        aria-rowindex={index + 2}
        aria-selected={selected}
        data-previewed={previewed || undefined}
      >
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
              <div className={classes.titleCell}>
                <TitleLink entity={entity} item={item} fields={titleColumnFields(entity, fields)} />
                <PreviewButton title={title} onClick={() => onPreview(index)} />
                <span className={starred ? undefined : classes.onHover}>
                  <Star title={title} starred={starred} onToggle={() => onStar(item.id, !starred)} />
                </span>
              </div>
            </td>
          ) : (
            <ValueCell key={f.name} field={f} item={item} entity={entity.name} />
          ),
        )}
      </tr>
    );
  },
);

// LoadingRow is the placeholder for a record that is still loading.
export const LoadingRow = ({ index, columns }: { index: number; columns: number }) => (
  <tr className={classes.loading} aria-rowindex={index + 2} aria-busy>
    <td colSpan={columns} tabIndex={-1}>
      <span />
    </td>
  </tr>
);

// TotalsRow shows the sum of each amount column over all records of the list. totals must sum the additive fields.
export function TotalsRow({ fields, totals, rowIndex }: { fields: Field[]; totals?: Totals; rowIndex?: number }) {
  const summed = fields.filter(isAdditive);
  const currency = totals?.convertedTo;
  return (
    <tr aria-rowindex={rowIndex}>
      <td colSpan={rowIndex ? 2 : 1}>
        {currency ? i18n.t("Total, converted to {currency}", { currency }) : i18n.t("Total")}
        <LeftOut {...totals?.grandTotal.leftOut} />
        <Canceled count={totals?.canceled} />
      </td>
      {fields.slice(1).map((f) => (
        <td key={f.name} className={classes.number}>
          {summed.includes(f) && <Sum amounts={totals?.grandTotal.sums[summed.indexOf(f)]} totals={totals} exact />}
        </td>
      ))}
    </tr>
  );
}
