import { i18n } from "@lingui/core";
import classes from "./Star.module.css";

interface Props {
  title: string;
  on: boolean;
  onTurn: () => void;
}

// Star keeps a record among the user's favourites.
export const Star = ({ title, on, onTurn }: Props) => (
  <button
    type="button"
    className={classes.star}
    aria-pressed={on}
    aria-label={i18n.t("{title} is a favourite", { title })}
    onClick={onTurn}
  >
    {on ? "★" : "☆"}
  </button>
);
