import { i18n } from "@lingui/core";
import { VisuallyHidden } from "@mantine/core";
import type { Totals } from "../api/totals";
import type { Field, Item, Money, RecordRef } from "../api/types";
import { formatFullDate, formatRelativeDate } from "./dates";
import { numberFormat } from "./format";
import { Phone } from "./Phone";
import css from "./parts.module.css";
import { RecordChip } from "./RecordChip";
import { isOverdue } from "./status";
import { ChoiceTag } from "./Tag";
import { telURI } from "./telURI";
import { textOf, Value } from "./Value";

export const hasValue = (item: Item, field: Field) => (item[field.name] ?? "") !== "";

// FieldValue shows a record's value for scanning, in lists, cards and headers: options as tags, links as chips, and
// dates relative to today.
export function FieldValue({ field, item }: { field: Field; item: Item }) {
  if (!hasValue(item, field)) return null;
  const value = item[field.name];
  switch (field.kind) {
    case "choice":
      return field.options?.length ? <ChoiceTag field={field} value={String(value)} /> : String(value);
    case "choices":
      return (value as string[]).flatMap((v, i) => [i > 0 && " ", <ChoiceTag key={v} field={field} value={v} />]);
    case "encrypted":
      return i18n.t("Encrypted");
    case "date":
    case "instant":
      return <RelativeDate value={String(value)} overdue={isOverdue(item, field.name)} />;
    case "email":
      return (
        <a className={css.plainLink} href={`mailto:${value}`}>
          {String(value)}
        </a>
      );
    case "phone":
      return (
        <a className={`${css.plainLink} ${css.amount}`} href={telURI(String(value))}>
          <Phone number={String(value)} />
        </a>
      );
    case "url":
      return <Value field={field} value={value} links />;
    case "link":
      return typeof value === "object" ? (
        <RecordChip {...(value as RecordRef)} entity={field.target ?? ""} />
      ) : (
        String(value)
      );
    default:
      return field.lookup ? <Value field={field} value={value} /> : textOf(field, value);
  }
}

// RelativeDate shows a date or timestamp relative to today, and in full on hover.
export const RelativeDate = ({ value, overdue }: { value: string; overdue?: boolean }) => (
  <time dateTime={value} title={formatFullDate(value)} className={overdue ? css.overdue : undefined}>
    {formatRelativeDate(value)}
    {overdue && <VisuallyHidden>{` (${i18n.t("Overdue")})`}</VisuallyHidden>}
  </time>
);

// Sum shows a total that has one amount per currency. A converted total is marked as approximate. Unless exact is
// set, the amounts are rounded to whole units.
export function Sum({
  amounts = [],
  totals,
  exact,
}: {
  amounts?: (Money | string)[];
  totals?: Totals;
  exact?: boolean;
}) {
  const currency = totals?.convertedTo;
  const texts = amounts.map((a) => {
    const style = typeof a === "object" ? ({ style: "currency", currency: a.currency } as const) : {};
    const amount = (typeof a === "object" ? a.amount : a) as Intl.StringNumericLiteral;
    return numberFormat({ ...style, maximumFractionDigits: exact ? undefined : 0 }).format(amount);
  });
  return (
    <span className={css.amount} title={currency ? i18n.t("Converted to {currency}", { currency }) : texts.join(" + ")}>
      {currency && texts.length > 0 && "≈\u00a0"}
      {texts.join(" + ")}
    </span>
  );
}

// Canceled says how many void or canceled documents a total omits.
export function Canceled({ count }: { count?: number }) {
  if (!count) return null;
  return <span className={css.leftOut}>{i18n.t("Excludes void or canceled: {count, number}", { count })}</span>;
}

// LeftOut says what a converted total omits for lack of an exchange rate. It renders nothing without currencies.
export function LeftOut({ records, currencies: codes }: { records?: number; currencies?: string[] }) {
  if (!codes?.length) return null;
  const currencies = codes.join(", ");
  return (
    <span className={css.leftOut}>
      {records
        ? i18n.t("Excludes {records, plural, one {# record} other {# records}} in {currencies}: no exchange rate", {
            records,
            currencies,
          })
        : i18n.t("Excludes amounts in {currencies}: no exchange rate", { currencies })}
    </span>
  );
}
