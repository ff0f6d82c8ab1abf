import { i18n } from "@lingui/core";
import { Stack, Text, Title } from "@mantine/core";
import { useHotkeys } from "@mantine/hooks";
import { type ReactNode, useRef } from "react";
import { useDueItems, useOrdersAwaitingApproval, usePendingBreakGlass, useReviewItems } from "../../api/reviews";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { PageHeader } from "../../ui/Panel";
import { BreakGlassCard } from "./BreakGlassCard";
import { DueCard } from "./DueCard";
import { isSimilar } from "./labels";
import { OrderCard } from "./OrderCard";
import { ReviewCard } from "./ReviewCard";

// ReviewsPage lists the items that need review. J and K move between items, and Enter focuses the first
// action of an item.
export function ReviewsPage() {
  const reviewItems = useReviewItems();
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
    if (item?.matches("[data-item]")) item.querySelector<HTMLElement>("button, a")?.focus();
  };
  useHotkeys([
    ["j", () => moveFocus(1)],
    ["k", () => moveFocus(-1)],
    ["Enter", focusFirstAction, { preventDefault: false }],
  ]);
  const error = reviewItems.error ?? due.error ?? orders.error ?? breakGlassRequests.error;
  const itemCount =
    (reviewItems.data?.items.length ?? 0) +
    (breakGlassRequests.data?.length ?? 0) +
    (due.data?.length ?? 0) +
    (orders.data?.length ?? 0);
  const loaded = reviewItems.data && due.data && orders.data && breakGlassRequests.data;
  const dueCards = (overdue: boolean) =>
    due.data
      ?.filter((dueItem) => dueItem.overdue === overdue)
      .map((dueItem) => <DueCard key={dueItem.kind + dueItem.id} item={dueItem} />);
  return (
    <Stack maw={800} ref={list}>
      <PageHeader title={i18n.t("Needs review")} />
      <ErrorAlert error={error} />
      {itemCount > 0 && (
        <Text size="sm">{i18n.t("Press J or K to move between items, and Enter to go to their actions.")}</Text>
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
      <Section title={i18n.t("Conflicts, held edits, and warnings")} counted>
        {reviewItems.data?.items.map((item) => (
          <ReviewCard
            key={item.id}
            item={item}
            similar={reviewItems.data.items.filter((other) => isSimilar(item, other))}
          />
        ))}
      </Section>
      {reviewItems.data?.next && <Text>{i18n.t("Only the first items are shown. Resolve them to see the rest.")}</Text>}
      <Section title={i18n.t("Due within an hour")}>{dueCards(false)}</Section>
      <Section title={i18n.t("Overdue")}>{dueCards(true)}</Section>
    </Stack>
  );
}

// Section groups items of one kind. counted is true if the navigation badge and the Home tile count them.
function Section({ title, counted, children }: { title: string; counted?: boolean; children?: ReactNode[] }) {
  if (!children?.length) return null;
  return (
    <Stack component="section" gap="sm" aria-label={title}>
      <Title order={2} size="h4">
        {title}
      </Title>
      {!counted && (
        <Text size="sm" c="dimmed">
          {i18n.t("Not included in the “Needs review” count.")}
        </Text>
      )}
      {children}
    </Stack>
  );
}
