import { i18n } from "@lingui/core";
import { Anchor, Text, Title } from "@mantine/core";
import { formatAddress } from "../ui/address";
import { useRecords } from "./api";
import { LineItems, PropertyTable, RecordList, RecordView } from "./components";
import { formatDate, formatMoney, statusLabel } from "./format";
import { linkProps } from "./navigation";
import { Rating } from "./Rating";
import type { Customer } from "./types";

export function Orders({ me, id }: { me: Customer; id?: string }) {
  if (id) return <Order key={id} me={me} id={id} />;
  return (
    <RecordList
      entity="order"
      query={{ sort: "-order_date", filter: 'status!="draft"' }}
      title={i18n.t("Orders")}
      emptyText={i18n.t("You have no orders yet. When you place one, you can track it here.")}
      basePath="orders"
      row={(o) => [
        <TitleWithDetail key="name" name={String(o.number ?? "")} detail={formatDate(o.order_date)} />,
        <TitleWithDetail key="state" name={formatMoney(o.total)} detail={statusLabel("order", o.status)} />,
      ]}
    />
  );
}

export function TitleWithDetail({ name, detail }: { name: string; detail: string }) {
  return (
    <>
      <b>{name}</b>
      <br />
      {detail}
    </>
  );
}

function Order({ me, id }: { me: Customer; id: string }) {
  const shipments = useRecords("shipment", { filter: `order=="${id}"`, sort: "shipped_date" }).data?.items;
  return (
    <RecordView entity="order" id={id} back={["orders", i18n.t("All orders")]}>
      {(order) => (
        <>
          <Title order={1} size="h2">
            {i18n.t("Order {number}", { number: String(order.number ?? "") })}
          </Title>
          <PropertyTable
            rows={[
              [i18n.t("Status"), statusLabel("order", order.status)],
              [i18n.t("Order date"), formatDate(order.order_date)],
              [i18n.t("Your reference"), String(order.purchase_order ?? "")],
              [
                i18n.t("Shipping address"),
                [order.ship_name, formatAddress(order.shipping_address)].filter(Boolean).join(", "),
              ],
            ]}
          />
          <LineItems entity="order" document={order} />
          <Title order={2} size="h3">
            {i18n.t("Shipments")}
          </Title>
          {shipments?.length === 0 && <Text>{i18n.t("Nothing has shipped yet.")}</Text>}
          {shipments?.map((shipment) => (
            <PropertyTable
              key={shipment.id}
              rows={[
                [i18n.t("Status"), statusLabel("shipment", shipment.status)],
                [i18n.t("Carrier"), String(shipment.carrier ?? "")],
                [i18n.t("Tracking number"), String(shipment.tracking_number ?? "")],
                [i18n.t("Shipped on"), formatDate(shipment.shipped_date)],
                [i18n.t("Delivered on"), formatDate(shipment.delivered_date)],
              ]}
            />
          ))}
          <Rating me={me} entity="order" id={id} />
          <Anchor {...linkProps(`help/new?order=${id}`)} underline="always" w="fit-content">
            {i18n.t("Get help with this order")}
          </Anchor>
        </>
      )}
    </RecordView>
  );
}
