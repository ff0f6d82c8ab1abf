import { i18n } from "@lingui/core";
import { Stack, Text, Title } from "@mantine/core";
import { useHotkeys } from "@mantine/hooks";
import { type ReactNode, useRef } from "react";
import { useDueItems, useOrdersAwaitingApproval, usePendingBreakGlass, useReviewSummary } from "../../api/reviews";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { PageHeader } from "../../ui/Panel";
import { BreakGlassCard } from "./BreakGlassCard";
import { DueCard } from "./DueCard";
import { OrderCard } from "./OrderCard";
import { Queue } from "./Queue";

// ReviewsPage lists the items that need review. J and K move between items, and Enter focuses the first
// action of an item.
export function ReviewsPage() {
  const reviewItems = useReviewSummary({});
  const due = useDueItems();
  const orders = useOrdersAwaitingApproval();
  const breakGlassRequests = usePendingBreakGlass();
  const list = useRef<HTMLDivElement>(null);
  const moveFocus = (offset: number) => {
    const items = [...(list.current?.querySelectorAll<HTMLElement>("[data-item]") ?? [])];
    const index = items.findIndex((item) => item.contains(document.activeElement));
    items[index < 0 ? 0 : Math.min(Math.max(index + offset, 0), items.length - 1)]?.focus();
  };
  const focusFirstAction = () => {
    const item = document.activeElement;
    if (item?.matches("[data-item]"))
      item.querySelector<HTMLElement>(item.querySelector("button") ? "button" : "a")?.focus();
  };
  useHotkeys([
    ["j", () => moveFocus(1)],
    ["k", () => moveFocus(-1)],
    ["Enter", focusFirstAction, { preventDefault: false }],
  ]);
  const error = reviewItems.error ?? due.error ?? orders.error ?? breakGlassRequests.error;
  const itemCount =
    (reviewItems.data?.total ?? 0) +
    (breakGlassRequests.data?.length ?? 0) +
    (due.data?.length ?? 0) +
    (orders.data?.length ?? 0);
  const loaded = reviewItems.data && due.data && orders.data && breakGlassRequests.data;
  const dueCards = (overdue: boolean) =>
    due.data
      ?.filter((dueItem) => dueItem.overdue === overdue)
      .map((dueItem) => <DueCard key={dueItem.kind + dueItem.id} item={dueItem} />);
  return (
    <Stack maw={960} ref={list}>
      <PageHeader title={i18n.t("Needs review")} />
      <ErrorAlert error={error} />
      {itemCount > 0 && (
        <Text size="sm" c="dimmed" visibleFrom="sm">
          {i18n.t("Press J or K to move between items, and Enter to go to their actions.")}
        </Text>
      )}
      {loaded && itemCount === 0 && <Text>{i18n.t("Nothing needs review. New items appear here automatically.")}</Text>}
      <Section title={i18n.t("Break-glass requests")}>
        {breakGlassRequests.data?.map((request) => (
          <BreakGlassCard key={request.id} request={request} />
        ))}
      </Section>
      <Section title={i18n.t("Orders to approve")}>
        {orders.data?.map((order) => (
          <OrderCard key={order.id} order={order} />
        ))}
      </Section>
      <Queue empty={!reviewItems.data?.total} />
      <Section title={i18n.t("Due within an hour")}>{dueCards(false)}</Section>
      <Section title={i18n.t("Overdue")}>{dueCards(true)}</Section>
    </Stack>
  );
}

// Section groups items of one kind that the navigation badge and the Home tile do not count.
function Section({ title, children }: { title: string; children?: ReactNode[] }) {
  if (!children?.length) return null;
  return (
    <Stack component="section" gap="sm" aria-label={title}>
      <Title order={2} size="h4">
        {title}
      </Title>
      <Text size="sm" c="dimmed">
        {i18n.t("Not included in the “Needs review” count.")}
      </Text>
      {children}
    </Stack>
  );
}
