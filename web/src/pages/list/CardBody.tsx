import { VisuallyHidden } from "@mantine/core";
import type { Entity, Field, Item, RecordRef } from "../../api/types";
import { Avatar } from "../../ui/Avatar";
import { FieldValue } from "../../ui/FieldValue";
import { Icon } from "../../ui/Icon";
import { cardFields, isDateField } from "../../ui/Rows";
import { textOf } from "../../ui/Value";
import classes from "./list.module.css";

// CardBody shows a record's card fields. Amounts, dates and owners share the last line.
export function CardBody({ entity, item, omit }: { entity: Entity; item: Item; omit?: string }) {
  const fields = cardFields(entity, item).filter((f) => f.name !== omit);
  const inFooter = (f: Field) => f.money || isDateField(f) || f.target === "user";
  const labeled = (f: Field, className: string | undefined, content = <FieldValue field={f} item={item} />) => (
    <div key={f.name} className={className} title={`${f.label}: ${textOf(f, item[f.name])}`}>
      <VisuallyHidden>{f.label}: </VisuallyHidden>
      {content}
    </div>
  );
  const footerValue = (f: Field) => {
    if (f.money) return labeled(f, classes.cardAmount);
    if (isDateField(f)) return labeled(f, classes.cardDate);
    const name = (item[f.name] as RecordRef).title ?? "";
    return labeled(
      f,
      classes.cardOwner,
      <>
        <Avatar entity="user" title={name} />
        <VisuallyHidden>{name}</VisuallyHidden>
      </>,
    );
  };
  const line = (f: Field) =>
    f.name === "next_step"
      ? labeled(
          f,
          classes.cardValue,
          <>
            <Icon name="right" size={12} /> {String(item.next_step)}
          </>,
        )
      : labeled(f, classes.cardValue);
  return (
    <>
      {fields.filter((f) => !inFooter(f)).map(line)}
      <div className={classes.cardFooter}>{fields.filter(inFooter).map(footerValue)}</div>
    </>
  );
}
