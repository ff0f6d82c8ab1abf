import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Card, Group, Stack, Text } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { useFinish, type Work } from "../../api/attention";
import { owed } from "./words";

// DueCard shows a case or a task whose time is over, or soon is.
export function DueCard({ work }: { work: Work }) {
  const finish = useFinish();
  return (
    <Card component="article" withBorder data-item={work.id} tabIndex={-1} aria-label={work.title}>
      <Group justify="space-between" wrap="nowrap">
        <Stack gap={0} style={{ overflowWrap: "anywhere" }}>
          <Anchor component={Link} to={`/${work.entity}/${work.id}`} underline="always">
            {work.title}
          </Anchor>
          <Text size="sm">
            {work.account && `${work.account} · `}
            {owed(work)}
          </Text>
        </Stack>
        {work.entity === "case" ? (
          <Button
            size="xs"
            variant="default"
            flex="none"
            renderRoot={(props) => <Link to="/desk" search={{ case: work.id } as never} {...props} />}
          >
            {i18n.t("Work on it")}
          </Button>
        ) : (
          <Button
            size="xs"
            variant="default"
            flex="none"
            loading={finish.isPending}
            onClick={() => finish.mutate(work.id)}
          >
            {i18n.t("Done")}
          </Button>
        )}
      </Group>
      {finish.error && <Alert color="red">{finish.error.message}</Alert>}
    </Card>
  );
}
