import { i18n } from "@lingui/core";
import { Anchor, Text, Title } from "@mantine/core";
import { listing, useAsk } from "./ask";
import { Facts, Lines, List, One } from "./parts";
import { leads } from "./place";
import { Stars } from "./Stars";
import { day, lines, money, state } from "./texts";
import type { Me } from "./who";

export function Orders({ me, id }: { me: Me; id?: string }) {
  if (id) return <Order key={id} me={me} id={id} />;
  return (
    <List
      entity="order"
      query={{ sort: "-order_date", filter: 'status!="draft"' }}
      title={i18n.t("Orders")}
      none={i18n.t("You have not ordered anything yet. When you do, you can follow it here.")}
      place="orders"
      row={(o) => [
        <Named key="name" name={String(o.number ?? "")} more={day(o.order_date)} />,
        <Named key="state" name={money(o.total)} more={state("order", o.status)} />,
      ]}
    />
  );
}

export function Named({ name, more }: { name: string; more: string }) {
  return (
    <>
      <b>{name}</b>
      <br />
      {more}
    </>
  );
}

function Order({ me, id }: { me: Me; id: string }) {
  const parcels = useAsk(listing("shipment", { filter: `order=="${id}"`, sort: "shipped_date" })).data?.items;
  return (
    <One path={`order/${id}`} back={["orders", i18n.t("All orders")]}>
      {(order) => (
        <>
          <Title order={1} size="h2">
            {i18n.t("Order {number}", { number: String(order.number ?? "") })}
          </Title>
          <Facts
            of={[
              [i18n.t("State"), state("order", order.status)],
              [i18n.t("Ordered"), day(order.order_date)],
              [i18n.t("Your reference"), String(order.purchase_order ?? "")],
              [i18n.t("Goes to"), [order.ship_name, lines(order.shipping_address)].filter(Boolean).join(", ")],
            ]}
          />
          <Lines entity="order" document={order} />
          <Title order={2} size="h3">
            {i18n.t("Parcels")}
          </Title>
          {parcels?.length === 0 && <Text>{i18n.t("Nothing has left yet.")}</Text>}
          {parcels?.map((p) => (
            <Facts
              key={p.id}
              of={[
                [i18n.t("State"), state("parcel", p.status)],
                [i18n.t("Carrier"), String(p.carrier ?? "")],
                [i18n.t("Tracking number"), String(p.tracking_number ?? "")],
                [i18n.t("Sent"), day(p.shipped_date)],
                [i18n.t("Delivered on"), day(p.delivered_date)],
              ]}
            />
          ))}
          <Stars me={me} about="order" id={id} />
          <Anchor {...leads(`help/new?order=${id}`)} underline="always" w="fit-content">
            {i18n.t("Ask for help with this order")}
          </Anchor>
        </>
      )}
    </One>
  );
}
