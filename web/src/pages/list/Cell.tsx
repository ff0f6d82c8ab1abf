import { i18n } from "@lingui/core";
import type { Entity, Field, Item } from "../../api/types";
import { choiceOf } from "../../ui/labels";
import { RecordLink } from "../../ui/RecordLink";
import { titleOf } from "../../ui/title";
import { textOf } from "../../ui/Value";
import classes from "./list.module.css";

const colours = new Set([
  "red",
  "pink",
  "grape",
  "violet",
  "indigo",
  "blue",
  "cyan",
  "teal",
  "green",
  "lime",
  "yellow",
  "orange",
]);

// Choice shows one option. Its colour only adds to its words.
export function Choice({ field, value }: { field: Field; value: string }) {
  const colour = field.options?.find((o) => o.value === value)?.color ?? "";
  return (
    <span
      className={classes.badge}
      style={{ background: `var(--mantine-color-${colours.has(colour) ? colour : "gray"}-light)` }}
    >
      {choiceOf(field, value)}
    </span>
  );
}

export function Cell({ field, item }: { field: Field; item: Item }) {
  const value = item[field.name];
  if (value === undefined || value === null || value === "") return null;
  switch (field.kind) {
    case "choice":
      return <Choice field={field} value={String(value)} />;
    case "choices":
      return (value as string[]).map((v) => <Choice key={v} field={field} value={v} />);
    case "sealed":
      return i18n.t("sealed");
    case "link": {
      const to = value as { id: string; title?: string };
      if (!field.target || !to.id) return textOf(field, value);
      return (
        <RecordLink entity={field.target} id={to.id} className={classes.link}>
          {to.title || i18n.t("not held here")}
        </RecordLink>
      );
    }
    default:
      return textOf(field, value);
  }
}

// TitleLink leads to the record. It shows the field, or what people call the record where that is empty.
export function TitleLink({ entity, item, field }: { entity: Entity; item: Item; field?: Field }) {
  return (
    <RecordLink entity={entity.name} id={item.id} className={classes.title}>
      {(field && textOf(field, item[field.name])) || titleOf(entity, item) || i18n.t("no name")}
    </RecordLink>
  );
}
