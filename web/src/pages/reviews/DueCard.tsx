import { i18n } from "@lingui/core";
import { Button, Card, Group, Stack, Text } from "@mantine/core";
import { type AgendaItem, useCompleteActivity } from "../../api/reviews";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { AnchorLink, ButtonLink } from "../../ui/links";
import { dueLabel } from "./labels";

// DueCard shows a case or task that is overdue or due soon.
export function DueCard({ item }: { item: AgendaItem }) {
  const complete = useCompleteActivity();
  return (
    <Card component="article" withBorder data-item={item.id} tabIndex={-1} aria-label={item.title}>
      <Group justify="space-between" wrap="nowrap">
        <Stack gap={0} style={{ overflowWrap: "anywhere" }}>
          <AnchorLink to="/$entity/$id" params={{ entity: item.entity, id: item.id }} underline="always">
            {item.title}
          </AnchorLink>
          <Text size="sm">
            {item.account && `${item.account} · `}
            {dueLabel(item)}
          </Text>
        </Stack>
        {item.entity === "case" ? (
          <ButtonLink size="xs" variant="default" flex="none" to="/desk" search={{ case: item.id }}>
            {i18n.t("View case")}
          </ButtonLink>
        ) : (
          <Button
            size="xs"
            variant="default"
            flex="none"
            loading={complete.isPending}
            onClick={() => complete.mutate(item.id)}
          >
            {i18n.t("Done")}
          </Button>
        )}
      </Group>
      <ErrorAlert error={complete.error} />
    </Card>
  );
}
