import type { I18n } from "@lingui/core";
import type { ReactNode } from "react";
import type { Address, Item } from "../../api/types";
import { shifted } from "../../ui/shifted";
import css from "./paper.module.css";
import type { Tax } from "./taxes";
import type { Voice } from "./voice";

interface Props {
  entity: string;
  item: Item;
  whose: Item; // the document that names the customer: of a credit note its invoice
  lines: Item[];
  head?: Item;
  shipped?: unknown; // the day on which the goods left
  taxes: Tax[];
  voice: Voice;
}

function titleOf(i18n: I18n, entity: string, status: unknown): string {
  const draft = status === "draft" ? ` (${i18n.t("draft")})` : status === "void" ? ` (${i18n.t("void")})` : "";
  const titles: Record<string, string> = {
    quote: i18n.t("Quotation"),
    order: i18n.t("Order confirmation"),
    invoice: i18n.t("Invoice"),
    credit_note: i18n.t("Credit note"),
  };
  return (titles[entity] ?? entity) + (entity === "quote" || entity === "order" ? "" : draft);
}

const isNothing = (value: unknown) =>
  Number((typeof value === "object" ? (value as { amount?: string } | null)?.amount : value) ?? 0) === 0;

// Paper is a document with all that the law wants on it.
export function Paper({ entity, item, whose, lines, head, shipped, taxes, voice }: Props) {
  const { i18n, money, number, date } = voice;
  const title = (link: unknown) => (link as { title?: string } | undefined)?.title ?? "";
  const facts: [string, ReactNode][] = [
    [i18n.t("Number"), String(item.number ?? "")],
    [i18n.t("Date"), date(item.invoice_date ?? item.quote_date ?? item.order_date ?? item.credit_date)],
    [i18n.t("For invoice"), entity === "credit_note" && `${whose.number}, ${date(whose.invoice_date)}`],
    [i18n.t("Your reference"), String(whose.purchase_order ?? "")],
    [i18n.t("Our order"), entity === "invoice" && title(item.order)],
    [i18n.t("Shipped on"), date(shipped)],
    [i18n.t("Valid until"), date(item.valid_until)],
    [i18n.t("Pay by"), entity === "invoice" && date(item.due_date)],
    [i18n.t("Terms"), entity !== "credit_note" && String(item.payment_terms ?? "")],
  ];
  const discounted = lines.some((line) => !isNothing(line.discount));
  const taxed = lines.some((line) => line.tax_rate !== undefined);
  const sums: [string, unknown, boolean?][] = [
    [i18n.t("Sum of the lines"), item.subtotal],
    [i18n.t("Discount"), item.discount_amount, true],
    [i18n.t("Freight"), item.freight],
  ];
  const paid = !isNothing(item.paid) || !isNothing(item.credited);
  return (
    <article className={css.paper} lang={voice.language} aria-label={titleOf(i18n, entity, item.status)}>
      <header className={css.head}>
        <div>
          <strong>{String(head?.name ?? "")}</strong>
          <Postal address={head?.address} />
        </div>
        <div className={css.reach}>
          {[head?.phone, head?.email, head?.website].filter(Boolean).map((line) => (
            <div key={String(line)}>{String(line)}</div>
          ))}
          {Boolean(head?.tax_number) && (
            <div>
              {i18n.t("Tax number")} {String(head?.tax_number)}
            </div>
          )}
        </div>
      </header>
      <div className={css.top}>
        <address>
          <div>{title(whose.account)}</div>
          {Boolean(whose.contact) && <div>{title(whose.contact)}</div>}
          <Postal address={whose.billing_address ?? whose.shipping_address} />
        </address>
        <dl className={css.facts}>
          {facts
            .filter(([, value]) => value)
            .map(([label, value]) => (
              <div key={label}>
                <dt>{label}</dt>
                <dd>{value}</dd>
              </div>
            ))}
        </dl>
      </div>
      <h1>{titleOf(i18n, entity, item.status)}</h1>
      <table>
        <thead>
          <tr>
            <th>{i18n.t("What")}</th>
            <th>{i18n.t("Quantity")}</th>
            <th>{i18n.t("Price")}</th>
            {discounted && <th>{i18n.t("Discount")}</th>}
            {taxed && <th>{i18n.t("Tax")}</th>}
            <th>{i18n.t("Amount")}</th>
          </tr>
        </thead>
        <tbody>
          {lines.map((line) => (
            <tr key={line.id}>
              <td>{String(line.description ?? title(line.product))}</td>
              <td>{number(line.quantity)}</td>
              <td>{money(line.unit_price)}</td>
              {discounted && (
                <td>{isNothing(line.discount) ? "" : `${number(shifted(String(line.discount), 2))} %`}</td>
              )}
              {taxed && <td>{line.tax_rate === undefined ? "" : `${number(line.tax_rate)} %`}</td>}
              <td>{money(line.amount)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <dl className={css.sums}>
        {sums
          .filter(([, value], i) => i === 0 || !isNothing(value))
          .map(([label, value, minus]) => (
            <Sum key={label} label={label} value={(minus ? "− " : "") + money(value)} />
          ))}
        {taxes.map((tax) => (
          <Sum
            key={tax.rate}
            label={
              item.tax_included
                ? i18n.t("Contains {rate} % tax on {amount}", { rate: number(tax.rate), amount: money(tax.on) })
                : i18n.t("{rate} % tax on {amount}", { rate: number(tax.rate), amount: money(tax.on) })
            }
            value={money(tax.amount)}
          />
        ))}
        {taxes.length === 0 && !isNothing(item.tax_amount) && (
          <Sum label={i18n.t("Tax")} value={money(item.tax_amount)} />
        )}
        <Sum label={i18n.t("Total")} value={money(item.total)} strong />
        {paid && entity === "invoice" && <Sum label={i18n.t("Still to pay")} value={money(item.balance)} strong />}
      </dl>
      {entity === "invoice" && Boolean(head?.bank_details) && (
        <p>
          {i18n.t("Please pay to this account, and name the number of the invoice:")}
          <br />
          <strong className={css.lines}>{String(head?.bank_details)}</strong>
        </p>
      )}
      <footer>{[head?.name, head?.registration, head?.footer].filter(Boolean).map(String).join(" · ")}</footer>
    </article>
  );
}

function Sum({ label, value, strong }: { label: string; value: string; strong?: boolean }) {
  return (
    <div data-strong={strong || undefined}>
      <dt>{label}</dt>
      <dd>{value}</dd>
    </div>
  );
}

function Postal({ address }: { address: unknown }) {
  const a = address as Address | undefined;
  const rows = [a?.street, [a?.postal_code, a?.city].filter(Boolean).join(" "), a?.state, a?.country];
  return rows.filter(Boolean).map((row) => (
    <div key={row} className={css.lines}>
      {row}
    </div>
  ));
}
