import { i18n } from "@lingui/core";
import type { Entity, Field, Item } from "../../api/types";
import { Avatar, hasInitials } from "../../ui/Avatar";
import { Icon } from "../../ui/Icon";
import { RecordLink } from "../../ui/RecordLink";
import { titleOf } from "../../ui/title";
import { textOf } from "../../ui/Value";
import classes from "./list.module.css";

// TitleLink links to the record. It shows the values of the given fields, or else the record's title.
export function TitleLink({ entity, item, fields = [] }: { entity: Entity; item: Item; fields?: Field[] }) {
  const text =
    fields
      .map((f) => textOf(f, item[f.name]))
      .filter(Boolean)
      .join(" ") ||
    titleOf(entity, item) ||
    i18n.t("Untitled");
  return (
    <RecordLink entity={entity.name} id={item.id} className={classes.title} title={text}>
      {hasInitials(entity.name) && <Avatar entity={entity.name} title={titleOf(entity, item)} />}
      <span>{text}</span>
    </RecordLink>
  );
}

export const PreviewButton = ({ title, onClick }: { title: string; onClick: () => void }) => (
  <button
    type="button"
    className={`${classes.iconButton} ${classes.onHover}`}
    aria-label={i18n.t("Preview {title}", { title })}
    title={i18n.t("Preview")}
    onClick={onClick}
  >
    <Icon name="preview" size={15} />
  </button>
);
