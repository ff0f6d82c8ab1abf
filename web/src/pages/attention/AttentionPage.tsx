import { i18n } from "@lingui/core";
import { Alert, Anchor, Card, Stack, Text, Title } from "@mantine/core";
import { useHotkeys } from "@mantine/hooks";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useRef } from "react";
import { useAttention, useEmergencies, useLate, useWaitingOrders, type Work } from "../../api/attention";
import { EditCard } from "./EditCard";
import { EmergencyCard } from "./EmergencyCard";
import { OrderCard } from "./OrderCard";
import { isAlike } from "./words";

// AttentionPage is what waits for a person. J and K go from one item to the next, Enter to its buttons.
export function AttentionPage() {
  const edits = useAttention();
  const late = useLate();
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
  const error = edits.error ?? late.error ?? orders.error ?? emergencies.error;
  const found =
    (edits.data?.items.length ?? 0) +
    (emergencies.data?.length ?? 0) +
    (late.data?.length ?? 0) +
    (orders.data?.length ?? 0);
  const loaded = edits.data && late.data && orders.data && emergencies.data;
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
      <Part title={i18n.t("Late")}>
        {late.data?.map((work) => (
          <LateCard key={work.id} work={work} />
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

function LateCard({ work }: { work: Work }) {
  const time = work.what === "task" ? undefined : "short"; // a task has a day
  const by = new Date(work.by).toLocaleString(i18n.locale, { dateStyle: "medium", timeStyle: time });
  return (
    <Card component="article" withBorder data-item={work.id} tabIndex={-1} aria-label={work.title}>
      <Anchor component={Link} to={`/${work.entity}/${work.id}`} underline="always">
        {work.title}
      </Anchor>
      <Text size="sm">
        {work.account && `${work.account} · `}
        {i18n.t("should have been done by {by}", { by })}
      </Text>
    </Card>
  );
}
