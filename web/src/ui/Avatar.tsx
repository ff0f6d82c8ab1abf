import type { CSSProperties } from "react";
import { Icon, type IconName, iconOf } from "./Icon";
import css from "./parts.module.css";
import { colors, tint } from "./Tag";

const people = new Set(["user", "contact", "lead"]);

export const hasInitials = (entity: string) => entity === "account" || people.has(entity);

// initialsOf returns the first letters of the first two words.
const initialsOf = (name: string): string =>
  (name.match(/(?<![\p{L}\p{M}\p{N}'’])[\p{L}\p{N}]/gu) ?? []).slice(0, 2).join("").toUpperCase();

const colorOf = (name: string) =>
  colors[[...name].reduce((hash, c) => (hash * 31 + c.charCodeAt(0)) >>> 0, 0) % colors.length];

const styleOf = (size: number, color?: string) => ({ ...tint(color), "--size": `${size}px` }) as CSSProperties;

// Avatar stands for a record: round initials for a person, square ones for a company, and otherwise the entity's
// icon. It is decorative. size is in pixels.
export function Avatar({ entity, title, size = 20 }: { entity: string; title: string; size?: number }) {
  const initials = hasInitials(entity) && initialsOf(title);
  if (!initials) return <IconTile name={iconOf(entity)} size={size} />;
  return (
    <span
      className={`${css.avatar} ${css.tinted}`}
      style={styleOf(size, colorOf(title))}
      data-initials={initials}
      data-round={people.has(entity) || undefined}
      aria-hidden="true"
    />
  );
}

// IconTile is an icon in the shape of an avatar.
export const IconTile = ({ name, color, size = 28 }: { name: IconName; color?: string; size?: number }) => (
  <span className={`${css.avatar} ${css.tinted}`} style={styleOf(size, color)}>
    <Icon name={name} size={Math.round(size * 0.56)} />
  </span>
);
