import { i18n } from "@lingui/core";
import { Anchor } from "@mantine/core";
import type { Field, Money } from "../api/types";
import { formatAddress } from "./address";
import { translateErased } from "./erased";
import { formatDate, formatDateTime, numberFormat } from "./format";
import { Logo } from "./Logo";
import { labelOfName, settingName } from "./labels";
import { AnchorLink } from "./links";
import { Phone } from "./Phone";
import { telURI } from "./telURI";
import { territoryLookup, useLookup } from "./useLookup";

// Value shows a field's value in the current locale. If links is true, it makes email addresses, phone
// numbers, URLs and linked records clickable.
export function Value({ field, value, links }: { field: Field; value: unknown; links?: boolean }) {
  const text = textOf(field, value);
  if (field.name === "logo" && text.startsWith("data:image/")) return <Logo src={text} alt={field.label} />;
  if (field.lookup === territoryLookup && text) return <TerritoryName code={text} />;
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
        <Anchor inherit href={telURI(text)}>
          <Phone number={text} />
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
        <AnchorLink
          inherit
          to="/$entity/$id"
          params={{
            entity: field.target ?? "",
            id: typeof value === "object" ? (value as { id: string }).id : String(value),
          }}
        >
          {text}
        </AnchorLink>
      );
    default:
      return text;
  }
}

export const TerritoryName = ({ code }: { code: string }) => useLookup(territoryLookup).data?.[code] ?? code;

// useShownText returns the text that Value shows.
export function useShownText(field: Field, value: unknown): string {
  const text = textOf(field, value);
  const isTerritory = field.lookup === territoryLookup && text !== "";
  const names = useLookup(territoryLookup, isTerritory).data;
  return (isTerritory && names?.[text]) || text;
}

// formatConsents formats a summary of consents, such as "events:any product news:email".
function formatConsents(summary: string): string {
  const channels: Record<string, string> = {
    email: i18n.t("Email"),
    phone: i18n.t("Phone"),
    sms: "SMS",
    post: i18n.t("Letter"),
  };
  return summary.replace(
    /:(email|phone|sms|post|any)( |$)/g,
    (_, channel, more) => (channels[channel] ? ` (${channels[channel]})` : "") + (more && ", "),
  );
}

// textOf formats a field's value as text, or returns "" if it is empty.
export function textOf(field: Field, value: unknown): string {
  if (value === undefined || value === null || value === "") return "";
  if (field.name === "consents" && field.kind === "text") return formatConsents(String(value));
  if (field.name === "entity" && field.kind === "text") return labelOfName(String(value)) ?? String(value);
  switch (field.kind) {
    case "integer":
      return numberFormat().format(Number(value));
    case "decimal":
      return typeof value === "object" ? formatMoney(value as Money) : formatDecimal(String(value), field.scale);
    case "bool":
      return value ? i18n.t("Yes") : i18n.t("No");
    case "date":
      return formatDate(String(value));
    case "instant":
      return formatDateTime(String(value));
    case "choices":
      return (value as string[]).map((v) => optionLabel(field, v)).join(", ");
    case "choice":
      return optionLabel(field, String(value));
    case "address":
      return formatAddress(value);
    case "link":
      return typeof value === "object"
        ? translateErased((value as { title?: string }).title ?? "") || i18n.t("Not available")
        : String(value);
    case "encrypted":
      return "••••••";
    default:
      return translateErased(String(value));
  }
}

// formatMoney formats an amount with its currency. It passes the amount to the formatter as a string to
// avoid floating-point rounding.
export function formatMoney(m: Money): string {
  return numberFormat({ style: "currency", currency: m.currency, maximumFractionDigits: 9 }).format(
    m.amount as Intl.StringNumericLiteral,
  );
}

export function formatDecimal(number: string, scale = 0): string {
  const digits = { minimumFractionDigits: Math.min(scale, 2), maximumFractionDigits: 9 };
  return numberFormat(digits).format(number as Intl.StringNumericLiteral);
}

// A case's origin has no options, but the server writes "email" in it. A deleted setting has no option either.
const optionLabel = (field: Field, value: string) =>
  field.options?.find((o) => o.value === value)?.label ??
  (field.name === "origin" && value === "email" ? i18n.t("Email") : field.source ? settingName(value) : value);
