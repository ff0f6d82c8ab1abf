import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { api } from "../api/client";
import type { Api, Item } from "../api/types";
import { ErrorAlert } from "./ErrorAlert";
import { formatDecimal, formatMoney } from "./Value";

// useOrderShortfall fetches the current figures of an order that awaits approval, if the user may see them.
export const useOrderShortfall = (order: Item) =>
  useQuery({
    queryKey: ["list", "order", "shortfall", order.id],
    queryFn: ({ signal }) => api.get("/order/{id}/shortfall", { path: { id: order.id }, signal }),
    meta: { dependsOn: ["account", "allocation", "order_line", "invoice", "payment", "exchange_rate"] },
    enabled: Boolean(order.shortfall),
  });

function describeCredit({ limit, owed, owed_with_others: all }: Api["CreditCheck"]): string[] {
  if (!owed) return [i18n.t("The credit limit cannot be checked, because an exchange rate is missing.")];
  const amounts = { owed: formatMoney(owed), limit: formatMoney(limit) };
  return [
    i18n.t("With this order, the customer would owe {owed}. The credit limit is {limit}.", amounts),
    ...(all ? [i18n.t("With all of its waiting orders, it would owe {owed}.", { owed: formatMoney(all) })] : []),
  ];
}

// describeShortfall has one line for each figure.
export function describeShortfall(data: Api["OrderShortfall"]): string {
  return [
    ...(data.credit ? describeCredit(data.credit) : []),
    ...(data.stock ?? []).map((s) =>
      i18n.t("{product}: {needed} needed, {available} available", {
        product: s.product,
        needed: formatDecimal(s.needed),
        available: formatDecimal(s.available),
      }),
    ),
  ].join("\n");
}

// OrderShortfall shows the credit and stock that an order needs approval for.
export function OrderShortfall({ order }: { order: Item }) {
  const { data, error } = useOrderShortfall(order);
  if (error || !data?.digest) return <ErrorAlert error={error} />;
  return (
    <Text size="sm" style={{ whiteSpace: "pre-line" }}>
      {describeShortfall(data) || i18n.t("There is now enough credit and stock for this order.")}
    </Text>
  );
}
