import { i18n } from "@lingui/core";
import { Button, Group, Modal, Skeleton, Stack, Text } from "@mantine/core";
import { useInfiniteQuery, useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { queryClient } from "../../api/hooks";
import { restoreDeletedRecord, useUserName } from "../../api/records";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { formatDate } from "../../ui/format";

type DeletedRecord = Api["DeletedRecord"];

// RecycleBin lists the deleted records of an entity, most recent first, and lets the user restore them.
export function RecycleBin({ entity, onClose }: { entity: string; onClose: () => void }) {
  const userName = useUserName();
  const [opener] = useState(document.activeElement as HTMLElement | null);
  const close = () => {
    onClose();
    opener?.focus(); // an unmounted dialog does not restore focus
  };
  const bin = useInfiniteQuery({
    queryKey: ["list", entity, "bin"],
    queryFn: ({ pageParam: cursor, signal }) =>
      api.get("/recycle-bin", { query: { entity, cursor, limit: 50 }, signal }),
    initialPageParam: "",
    getNextPageParam: (last) => last.next,
  });
  const restoreRecord = useMutation({
    mutationFn: (record: DeletedRecord) => restoreDeletedRecord(entity, record.id),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["list", entity] }),
  });
  const items = bin.data?.pages.flatMap((p) => p.items) ?? [];
  return (
    <Modal opened onClose={close} size="lg" title={i18n.t("Recycle bin")}>
      <Text role="status" size="sm" fw={600} mb="xs">
        {restoreRecord.isSuccess && i18n.t("Restored: {title}", { title: restoreRecord.variables.title })}
      </Text>
      <Stack gap="sm">
        <ErrorAlert error={bin.error} />
        {bin.isPending && <Skeleton height={80} aria-label={i18n.t("Loading")} />}
        {bin.isSuccess && items.length === 0 && !bin.hasNextPage && <Text>{i18n.t("The recycle bin is empty.")}</Text>}
        {items.map((record) => (
          <Group key={record.id} justify="space-between" wrap="nowrap">
            <Stack gap={0} miw={0}>
              <Text truncate>{record.title}</Text>
              <Text size="xs" c="dimmed">
                {i18n.t("Deleted by {who} on {when}. Can be restored until {until}.", {
                  who: userName(record.deleted_by),
                  when: formatDate(record.deleted_at),
                  until: formatDate(record.restorable_until),
                })}{" "}
                {record.merged_into && i18n.t("Restoring this record undoes the merge.")}
              </Text>
              {restoreRecord.error && restoreRecord.variables.id === record.id && (
                <ErrorAlert error={restoreRecord.error} />
              )}
            </Stack>
            <Button
              size="xs"
              variant="default"
              flex="none"
              aria-label={i18n.t("Restore {title}", { title: record.title })}
              loading={restoreRecord.isPending && restoreRecord.variables.id === record.id}
              onClick={(event) => event.detail < 2 && restoreRecord.mutate(record)}
            >
              {i18n.t("Restore")}
            </Button>
          </Group>
        ))}
        {bin.hasNextPage && (
          <Button variant="subtle" loading={bin.isFetchingNextPage} onClick={() => bin.fetchNextPage()}>
            {i18n.t("Show more")}
          </Button>
        )}
      </Stack>
    </Modal>
  );
}
