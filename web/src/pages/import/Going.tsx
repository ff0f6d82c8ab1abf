import { i18n } from "@lingui/core";
import { Alert, Button, Group, Progress, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type Job, rowsOf, turn } from "../../api/imports";

// Going shows how far a job is that the node does.
export function Going({ job }: { job: Job }) {
  const cancel = useMutation({ mutationFn: () => turn(job.id, "cancel") });
  const all = job.found?.rows ?? 0;
  const back = job.state === "undoing";
  const done = back ? (job.undo?.deleted ?? 0) + (job.undo?.restored ?? 0) + (job.undo?.left ?? 0) : rowsOf(job.counts);
  const most = back ? job.counts.created + job.counts.updated + (job.counts.created_links ?? 0) : all;
  const percent = most > 0 ? Math.min(100, Math.floor((done / most) * 100)) : 0;
  const what = back
    ? i18n.t("The import is being undone")
    : job.dry_run
      ? i18n.t("Every row is checked")
      : i18n.t("The rows are imported");
  return (
    <Stack gap="xs" maw={640}>
      <Text fw={600} role="status">
        {job.state === "waiting" ? i18n.t("It waits for another import to end.") : `${what}: ${percent} %`}
      </Text>
      <Progress value={percent} size="lg" aria-label={what} />
      <Group justify="space-between">
        <Text size="sm">
          {i18n.t("{done} of {most}", {
            done: done.toLocaleString(i18n.locale),
            most: most.toLocaleString(i18n.locale),
          })}
        </Text>
        <Button variant="default" size="xs" loading={cancel.isPending} onClick={() => cancel.mutate()}>
          {i18n.t("Stop")}
        </Button>
      </Group>
      {!job.dry_run && <Text size="sm">{i18n.t("You may leave this page. It goes on without you.")}</Text>}
      {cancel.error && <Alert color="red">{cancel.error.message}</Alert>}
    </Stack>
  );
}
