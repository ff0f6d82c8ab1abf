import { i18n } from "@lingui/core";
import { Anchor } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import type { Address, Field, Money } from "../api/types";
import { numbers, times } from "./format";

// Value shows a field's value as people of the chosen language write it; with links, what can be
// opened, called or written to can be clicked.
export function Value({ field, value, links }: { field: Field; value: unknown; links?: boolean }) {
  const text = textOf(field, value);
  if (!links || text === "") return <>{text}</>;
  switch (field.kind) {
    case "email":
      return (
        <Anchor inherit href={`mailto:${text}`}>
          {text}
        </Anchor>
      );
    case "phone":
      return (
        <Anchor inherit href={`tel:${text.replace(/[^+\d]/g, "")}`}>
          {text}
        </Anchor>
      );
    case "url":
      return /^https?:\/\//i.test(text) ? (
        <Anchor inherit href={text} target="_blank" rel="noopener noreferrer">
          {text.replace(/^https?:\/\//i, "")}
        </Anchor>
      ) : (
        text
      );
    case "link":
      return (
        <Anchor
          inherit
          component={Link}
          to="/$entity/$id"
          params={
            { entity: field.target, id: typeof value === "object" ? (value as { id: string }).id : value } as never
          }
        >
          {text}
        </Anchor>
      );
    default:
      return text;
  }
}

// textOf is a field's value as text, "" if it is empty.
export function textOf(field: Field, value: unknown): string {
  if (value === undefined || value === null || value === "") return "";
  switch (field.kind) {
    case "integer":
      return numbers().format(Number(value));
    case "decimal":
      return typeof value === "object" ? money(value as Money) : decimal(String(value), field.scale);
    case "bool":
      return value ? i18n.t("yes") : i18n.t("no");
    case "date":
      return times().format(new Date(`${value}T00:00:00`));
    case "instant":
      return times({ dateStyle: "medium", timeStyle: "short" }).format(new Date(String(value)));
    case "choices":
      return (value as string[]).map((v) => labelOf(field, v)).join(", ");
    case "choice":
      return labelOf(field, String(value));
    case "address": {
      const a = value as Address;
      return [a.street, [a.postal_code, a.city].filter(Boolean).join(" "), a.state, a.country]
        .filter(Boolean)
        .join(", ");
    }
    case "link":
      return typeof value === "object" ? (value as { title?: string }).title || i18n.t("not held here") : String(value);
    case "sealed":
      return "••••••";
    default:
      return String(value);
  }
}

// The node's amounts are exact, and so is what is written of them: formatters take the text as it is.
function money(m: Money): string {
  const cents = m.amount.split(".")[1]?.length ?? 0;
  const digits = { ...(cents > 2 && { minimumFractionDigits: cents }), maximumFractionDigits: 9 };
  return numbers({ style: "currency", currency: m.currency, ...digits }).format(m.amount as Intl.StringNumericLiteral);
}

function decimal(number: string, scale = 0): string {
  const digits = { minimumFractionDigits: Math.min(scale, 2), maximumFractionDigits: 9 };
  return numbers(digits).format(number as Intl.StringNumericLiteral);
}

const labelOf = (field: Field, value: string) => field.options?.find((o) => o.value === value)?.label ?? value;
