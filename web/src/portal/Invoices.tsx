import { i18n } from "@lingui/core";
import { Button, Title } from "@mantine/core";
import type { Item } from "./ask";
import { Named } from "./Orders";
import { Facts, Lines, List, One } from "./parts";
import { day, lines, money, state } from "./texts";

const paid = (i: Item) => state("invoice", i.status === "void" ? "void" : (i.payment_status ?? "open"));

export function Invoices({ id }: { id?: string }) {
  if (id) return <Invoice key={id} id={id} />;
  return (
    <List
      entity="invoice"
      query={{ sort: "-invoice_date", filter: 'status!="draft"' }}
      title={i18n.t("Invoices")}
      none={i18n.t("There are no invoices for you.")}
      place="invoices"
      row={(i) => [
        <Named key="name" name={String(i.number ?? "")} more={day(i.invoice_date)} />,
        <Named key="state" name={money(i.total)} more={paid(i)} />,
      ]}
    />
  );
}

function Invoice({ id }: { id: string }) {
  return (
    <One path={`invoice/${id}`} back={["invoices", i18n.t("All invoices")]}>
      {(invoice) => (
        <>
          <Title order={1} size="h2">
            {i18n.t("Invoice {number}", { number: String(invoice.number ?? "") })}
          </Title>
          <Facts
            of={[
              [i18n.t("State"), paid(invoice)],
              [i18n.t("Date"), day(invoice.invoice_date)],
              [i18n.t("To be paid by"), day(invoice.due_date)],
              [i18n.t("Your reference"), String(invoice.purchase_order ?? "")],
              [i18n.t("Billed to"), lines(invoice.billing_address)],
            ]}
          />
          <Lines entity="invoice" document={invoice} />
          <Facts
            of={[
              [i18n.t("Paid"), money(invoice.paid)],
              [i18n.t("Left to pay"), money(invoice.balance ?? invoice.total)],
            ]}
          />
          <Button className="unprinted" variant="default" w="fit-content" onClick={() => window.print()}>
            {i18n.t("Print")}
          </Button>
        </>
      )}
    </One>
  );
}
