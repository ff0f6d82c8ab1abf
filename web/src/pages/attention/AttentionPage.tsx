import { i18n } from "@lingui/core";
import { Alert, Stack, Text, Title } from "@mantine/core";
import { useHotkeys } from "@mantine/hooks";
import { type ReactNode, useRef } from "react";
import { useAttention, useDue, useEmergencies, useWaitingOrders } from "../../api/attention";
import { DueCard } from "./DueCard";
import { EditCard } from "./EditCard";
import { EmergencyCard } from "./EmergencyCard";
import { OrderCard } from "./OrderCard";
import { isAlike } from "./words";

// AttentionPage is what waits for a person. J and K go from one item to the next, Enter to its buttons.
export function AttentionPage() {
  const edits = useAttention();
  const due = useDue();
  const orders = useWaitingOrders();
  const emergencies = useEmergencies();
  const list = useRef<HTMLDivElement>(null);
  const go = (by: number) => {
    const items = [...(list.current?.querySelectorAll<HTMLElement>("[data-item]") ?? [])];
    const at = items.findIndex((item) => item.contains(document.activeElement));
    items[at < 0 ? 0 : Math.min(Math.max(at + by, 0), items.length - 1)]?.focus();
  };
  const enter = () => {
    const item = document.activeElement;
    if (item?.matches("[data-item]")) item.querySelector<HTMLElement>("button, a")?.focus();
  };
  useHotkeys([
    ["j", () => go(1)],
    ["k", () => go(-1)],
    ["Enter", enter, { preventDefault: false }],
  ]);
  const error = edits.error ?? due.error ?? orders.error ?? emergencies.error;
  const found =
    (edits.data?.items.length ?? 0) +
    (emergencies.data?.length ?? 0) +
    (due.data?.length ?? 0) +
    (orders.data?.length ?? 0);
  const loaded = edits.data && due.data && orders.data && emergencies.data;
  const cards = (late: boolean) =>
    due.data?.filter((work) => work.late === late).map((work) => <DueCard key={work.what + work.id} work={work} />);
  return (
    <Stack maw={800} ref={list}>
      <Title order={1}>{i18n.t("Needs attention")}</Title>
      {error && <Alert color="red">{error.message}</Alert>}
      {found > 0 && (
        <Text size="sm">{i18n.t("J and K go from one to the next, Enter to what you can do about it.")}</Text>
      )}
      {loaded && found === 0 && <Text>{i18n.t("Nothing waits for you. What does will come here by itself.")}</Text>}
      <Part title={i18n.t("Emergencies")}>
        {emergencies.data?.map((emergency) => (
          <EmergencyCard key={emergency.id} emergency={emergency} />
        ))}
      </Part>
      <Part title={i18n.t("Orders to approve")}>
        {orders.data?.map((order) => (
          <OrderCard key={order.id} order={order} />
        ))}
      </Part>
      <Part title={i18n.t("Edits and warnings")}>
        {edits.data?.items.map((item) => (
          <EditCard key={item.id} item={item} alike={edits.data.items.filter((other) => isAlike(item, other))} />
        ))}
      </Part>
      {edits.data?.next && <Text>{i18n.t("There are more; they come when these are done.")}</Text>}
      <Part title={i18n.t("Late within an hour")}>{cards(false)}</Part>
      <Part title={i18n.t("Late")}>{cards(true)}</Part>
    </Stack>
  );
}

function Part({ title, children }: { title: string; children?: ReactNode[] }) {
  if (!children?.length) return null;
  return (
    <Stack component="section" gap="sm" aria-label={title}>
      <Title order={2} size="h4">
        {title}
      </Title>
      {children}
    </Stack>
  );
}
