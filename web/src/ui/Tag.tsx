import type { CSSProperties, ReactNode } from "react";
import type { Field } from "../api/types";
import { choiceLabel } from "./labels";
import css from "./parts.module.css";

// colors are the colors that an option can have, besides gray.
export const colors = [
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
];

// tint returns the style that gives an element of the class "tinted" its color. An unknown color is gray.
export function tint(color = ""): CSSProperties {
  const shade = (n: number) => `var(--mantine-color-${colors.includes(color) ? color : "gray"}-${n})`;
  return {
    "--tint-1": shade(colors.includes(color) ? 1 : 2),
    "--tint-9": shade(colors.includes(color) ? 9 : 6),
  } as CSSProperties;
}

// Tag is a short colored label. It always has text, so that users need not distinguish colors.
export const Tag = ({ color, children }: { color?: string; children: ReactNode }) => (
  <span className={`${css.tag} ${css.tinted}`} style={tint(color)}>
    {children}
  </span>
);

// ChoiceTag shows a status, a stage or another option in its color.
export const ChoiceTag = ({ field, value }: { field: Field; value: string }) => (
  <Tag color={field.options?.find((o) => o.value === value)?.color}>{choiceLabel(field, value)}</Tag>
);
