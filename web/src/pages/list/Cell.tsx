import { i18n } from "@lingui/core";
import type { Entity, Field, Item } from "../../api/types";
import { choiceLabel } from "../../ui/labels";
import { RecordLink } from "../../ui/RecordLink";
import { titleOf } from "../../ui/title";
import { textOf } from "../../ui/Value";
import classes from "./list.module.css";

const colors = new Set([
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

// ChoiceBadge shows one option as a badge. It always has a label, so that users need not distinguish
// colors.
export function ChoiceBadge({ field, value }: { field: Field; value: string }) {
  const color = field.options?.find((o) => o.value === value)?.color ?? "";
  return (
    <span
      className={classes.badge}
      style={{ background: `var(--mantine-color-${colors.has(color) ? color : "gray"}-light)` }}
    >
      {choiceLabel(field, value)}
    </span>
  );
}

export function Cell({ field, item }: { field: Field; item: Item }) {
  const value = item[field.name];
  if (value === undefined || value === null || value === "") return null;
  switch (field.kind) {
    case "choice":
      return <ChoiceBadge field={field} value={String(value)} />;
    case "choices":
      return (value as string[]).map((v) => <ChoiceBadge key={v} field={field} value={v} />);
    case "encrypted":
      return i18n.t("Encrypted");
    case "link": {
      const target = value as { id: string; title?: string };
      if (!field.target || !target.id) return textOf(field, value);
      return (
        <RecordLink entity={field.target} id={target.id} className={classes.link}>
          {target.title || i18n.t("Not available at this branch")}
        </RecordLink>
      );
    }
    default:
      return textOf(field, value);
  }
}

// TitleLink links to the record. It shows the field's value, or the record's title if the value is empty.
export function TitleLink({ entity, item, field }: { entity: Entity; item: Item; field?: Field }) {
  return (
    <RecordLink entity={entity.name} id={item.id} className={classes.title}>
      {(field && textOf(field, item[field.name])) || titleOf(entity, item) || i18n.t("Untitled")}
    </RecordLink>
  );
}
