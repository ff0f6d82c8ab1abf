import { i18n } from "@lingui/core";
import { Icon } from "./Icon";
import classes from "./Star.module.css";

interface Props {
  title: string;
  starred: boolean;
  onToggle: () => void;
}

// Star toggles whether a record is a favorite.
export const Star = ({ title, starred, onToggle }: Props) => (
  <button
    type="button"
    className={classes.star}
    aria-pressed={starred}
    aria-label={i18n.t("Favorite: {title}", { title })}
    onClick={onToggle}
  >
    <Icon name="star" size={15} />
  </button>
);
