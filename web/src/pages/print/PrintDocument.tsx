import type { I18n } from "@lingui/core";
import type { ReactNode } from "react";
import type { Address, Item } from "../../api/types";
import type { Localizer } from "./localizer";
import css from "./paper.module.css";
import type { Tax } from "./taxes";

interface Props {
  entity: string;
  item: Item;
  customerDocument: Item; // the document that names the customer: the item itself, or the invoice of a credit note
  lines: Item[];
  letterhead?: Item;
  shippedDate?: unknown; // for an invoice, the date on which its order was shipped
  taxes: Tax[];
  localizer: Localizer;
}

function documentTitle(i18n: I18n, entity: string, status: unknown): string {
  const statusSuffix = status === "draft" ? ` (${i18n.t("draft")})` : status === "void" ? ` (${i18n.t("void")})` : "";
  const titles: Record<string, string> = {
    quote: i18n.t("Quote"),
    order: i18n.t("Order confirmation"),
    invoice: i18n.t("Invoice"),
    credit_note: i18n.t("Credit note"),
  };
  return (titles[entity] ?? entity) + (entity === "quote" || entity === "order" ? "" : statusSuffix);
}

const isZero = (value: unknown) =>
  Number((typeof value === "object" ? (value as { amount?: string } | null)?.amount : value) ?? 0) === 0;

// PrintDocument renders a sales document for printing, with the legally required details.
export function PrintDocument({
  entity,
  item,
  customerDocument,
  lines,
  letterhead,
  shippedDate,
  taxes,
  localizer,
}: Props) {
  const { i18n, money, number, date } = localizer;
  const title = (link: unknown) => (link as { title?: string } | undefined)?.title ?? "";
  const details: [string, ReactNode][] = [
    [i18n.t("Number"), String(item.number ?? "")],
    [i18n.t("Date"), date(item.invoice_date ?? item.quote_date ?? item.order_date ?? item.credit_date)],
    [
      i18n.t("Original invoice"),
      entity === "credit_note" && `${customerDocument.number}, ${date(customerDocument.invoice_date)}`,
    ],
    [i18n.t("Your reference"), String(customerDocument.purchase_order ?? "")],
    [i18n.t("Order number"), entity === "invoice" && title(item.order)],
    [i18n.t("Shipped on"), date(shippedDate)],
    [i18n.t("Valid until"), date(item.valid_until)],
    [i18n.t("Due date"), entity === "invoice" && date(item.due_date)],
    [i18n.t("Payment terms"), entity !== "credit_note" && String(item.payment_terms ?? "")],
  ];
  const hasDiscounts = lines.some((line) => !isZero(line.discount));
  const hasTaxRates = lines.some((line) => line.tax_rate !== undefined);
  const subtotalRows: [string, unknown, boolean?][] = [
    [i18n.t("Subtotal"), item.subtotal],
    [i18n.t("Discount"), item.discount_amount, true],
    [i18n.t("Freight"), item.freight],
  ];
  const hasPayments = !isZero(item.paid) || !isZero(item.credited);
  return (
    <article className={css.paper} lang={localizer.language} aria-label={documentTitle(i18n, entity, item.status)}>
      <header className={css.head}>
        <div>
          <strong>{String(letterhead?.name ?? "")}</strong>
          <PostalAddress address={letterhead?.address} />
        </div>
        <div className={css.contact}>
          {[letterhead?.phone, letterhead?.email, letterhead?.website].filter(Boolean).map((line) => (
            <div key={String(line)}>{String(line)}</div>
          ))}
          {Boolean(letterhead?.tax_number) && (
            <div>
              {i18n.t("Tax ID")} {String(letterhead?.tax_number)}
            </div>
          )}
        </div>
      </header>
      <div className={css.top}>
        <address>
          <div>{title(customerDocument.account)}</div>
          {Boolean(customerDocument.contact) && <div>{title(customerDocument.contact)}</div>}
          <PostalAddress address={customerDocument.billing_address ?? customerDocument.shipping_address} />
        </address>
        <dl className={css.facts}>
          {details
            .filter(([, value]) => value)
            .map(([label, value]) => (
              <div key={label}>
                <dt>{label}</dt>
                <dd>{value}</dd>
              </div>
            ))}
        </dl>
      </div>
      <h1>{documentTitle(i18n, entity, item.status)}</h1>
      <table>
        <thead>
          <tr>
            <th>{i18n.t("Description")}</th>
            <th>{i18n.t("Quantity")}</th>
            <th>{i18n.t("Price")}</th>
            {hasDiscounts && <th>{i18n.t("Discount")}</th>}
            {hasTaxRates && <th>{i18n.t("Tax")}</th>}
            <th>{i18n.t("Amount")}</th>
          </tr>
        </thead>
        <tbody>
          {lines.map((line) => (
            <tr key={line.id}>
              <td>{String(line.description ?? title(line.product))}</td>
              <td>{number(line.quantity)}</td>
              <td>{money(line.unit_price)}</td>
              {hasDiscounts && <td>{isZero(line.discount) ? "" : `${number(line.discount)} %`}</td>}
              {hasTaxRates && <td>{line.tax_rate === undefined ? "" : `${number(line.tax_rate)} %`}</td>}
              <td>{money(line.amount)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <dl className={css.sums}>
        {subtotalRows
          .filter(([, value], i) => i === 0 || !isZero(value))
          .map(([label, value, negative]) => (
            <TotalRow key={label} label={label} value={(negative ? "− " : "") + money(value)} />
          ))}
        {taxes.map((tax) => (
          <TotalRow
            key={tax.rate}
            label={
              item.tax_included
                ? i18n.t("Includes {rate}% tax on {amount}", {
                    rate: number(tax.rate),
                    amount: money(tax.taxableAmount),
                  })
                : i18n.t("{rate}% tax on {amount}", { rate: number(tax.rate), amount: money(tax.taxableAmount) })
            }
            value={money(tax.amount)}
          />
        ))}
        {taxes.length === 0 && !isZero(item.tax_amount) && (
          <TotalRow label={i18n.t("Tax")} value={money(item.tax_amount)} />
        )}
        <TotalRow label={i18n.t("Total")} value={money(item.total)} strong />
        {hasPayments && entity === "invoice" && (
          <TotalRow label={i18n.t("Balance due")} value={money(item.balance)} strong />
        )}
      </dl>
      {entity === "invoice" && Boolean(letterhead?.bank_details) && (
        <p>
          {i18n.t("Please pay to the following account and include the invoice number:")}
          <br />
          <strong className={css.lines}>{String(letterhead?.bank_details)}</strong>
        </p>
      )}
      <footer>
        {[letterhead?.name, letterhead?.registration, letterhead?.footer].filter(Boolean).map(String).join(" · ")}
      </footer>
    </article>
  );
}

function TotalRow({ label, value, strong }: { label: string; value: string; strong?: boolean }) {
  return (
    <div data-strong={strong || undefined}>
      <dt>{label}</dt>
      <dd>{value}</dd>
    </div>
  );
}

function PostalAddress({ address }: { address: unknown }) {
  const a = address as Address | undefined;
  const rows = [a?.street, [a?.postal_code, a?.city].filter(Boolean).join(" "), a?.state, a?.country];
  return rows.filter(Boolean).map((row) => (
    <div key={row} className={css.lines}>
      {row}
    </div>
  ));
}
