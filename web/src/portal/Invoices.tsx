import { i18n } from "@lingui/core";
import { Button, Stack, Table, Title } from "@mantine/core";
import { type Item, useRecords } from "./api";
import { PropertyTable, RecordList, RecordView } from "./components";
import { formatDate, formatMoney, statusLabel } from "./format";
import { TitleWithDetail } from "./Orders";

const paymentStatus = (i: Item) => statusLabel("invoice", i.status === "void" ? "void" : (i.payment_status ?? "open"));

export function Invoices({ id }: { id?: string }) {
  if (id) return <Invoice key={id} id={id} />;
  return (
    <>
      <RecordList
        entity="invoice"
        query={{ sort: "-invoice_date", filter: 'status!="draft"' }}
        title={i18n.t("Invoices")}
        emptyText={i18n.t("You have no invoices yet.")}
        basePath="invoices"
        row={(i) => [
          <TitleWithDetail key="name" name={String(i.number ?? "")} detail={formatDate(i.invoice_date)} />,
          <TitleWithDetail key="state" name={formatMoney(i.total)} detail={paymentStatus(i)} />,
        ]}
      />
      <UnallocatedPayments />
    </>
  );
}

// UnallocatedPayments lists the customer's payments that are not applied to an issued invoice yet. A customer
// cannot see a draft, so its status reads as empty.
function UnallocatedPayments() {
  const { data } = useRecords("payment", { filter: "invoice.status==null&&historical!=true", sort: "-payment_date" });
  if (!data?.items.length) return null;
  return (
    <Stack gap="xs" mt="lg">
      <Title order={2} size="h3">
        {i18n.t("Payments on account")}
      </Title>
      <Table>
        <Table.Tbody>
          {data.items.map((payment) => (
            <Table.Tr key={payment.id}>
              <Table.Td>{formatDate(payment.payment_date)}</Table.Td>
              <Table.Td ta="right">{formatMoney(payment.amount)}</Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Stack>
  );
}

function Invoice({ id }: { id: string }) {
  return (
    <RecordView entity="invoice" id={id} back={["invoices", i18n.t("All invoices")]}>
      {(invoice) => (
        <>
          <Title order={1} size="h2">
            {i18n.t("Invoice {number}", { number: String(invoice.number ?? "") })}
          </Title>
          <PropertyTable
            rows={[
              [i18n.t("Status"), paymentStatus(invoice)],
              [i18n.t("Date"), formatDate(invoice.invoice_date)],
              [i18n.t("Due date"), formatDate(invoice.due_date)],
              [i18n.t("Total"), formatMoney(invoice.total)],
              [i18n.t("Paid"), formatMoney(invoice.paid)],
              [i18n.t("Balance due"), formatMoney(invoice.balance ?? invoice.total)],
            ]}
          />
          <Button component="a" href={`/portal/api/v1/invoice/${invoice.id}/pdf`} w="fit-content">
            {i18n.t("Download PDF")}
          </Button>
        </>
      )}
    </RecordView>
  );
}
