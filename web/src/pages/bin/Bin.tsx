import { i18n } from "@lingui/core";
import { Alert, Button, Group, Modal, Skeleton, Stack, Text } from "@mantine/core";
import { useInfiniteQuery, useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { get } from "../../api/client";
import { queries } from "../../api/hooks";
import { restore, usePeople } from "../../api/records";
import type { Api } from "../../api/types";

type Deleted = Api["Deleted"];

const day = (at: string) => new Date(at).toLocaleDateString(i18n.locale, { dateStyle: "medium" });

// Bin lists the deleted records of an entity, the last first, and restores them.
export function Bin({ entity, onClose }: { entity: string; onClose: () => void }) {
  const name = usePeople();
  const [opener] = useState(document.activeElement as HTMLElement | null);
  const close = () => {
    onClose();
    opener?.focus(); // a dialog that is unmounted does not give it back
  };
  const bin = useInfiniteQuery({
    queryKey: ["list", entity, "bin"],
    queryFn: ({ pageParam: cursor, signal }) => get("bin", { entity, cursor, limit: 50 }, signal),
    initialPageParam: "",
    getNextPageParam: (last) => last.next,
  });
  const back = useMutation({
    mutationFn: (record: Deleted) => restore(entity, record.id),
    onSuccess: () => queries.invalidateQueries({ queryKey: ["list", entity] }),
  });
  const items = bin.data?.pages.flatMap((p) => p.items) ?? [];
  return (
    <Modal opened onClose={close} size="lg" title={i18n.t("Recycle bin")}>
      <Text role="status" size="sm" fw={600} mb="xs">
        {back.isSuccess && i18n.t("Restored: {title}", { title: back.variables.title })}
      </Text>
      <Stack gap="sm">
        {bin.error && <Alert color="red">{bin.error.message}</Alert>}
        {bin.isPending && <Skeleton height={80} aria-label={i18n.t("Loading")} />}
        {bin.isSuccess && items.length === 0 && !bin.hasNextPage && (
          <Text>{i18n.t("The recycle bin of this list is empty.")}</Text>
        )}
        {items.map((record) => (
          <Group key={record.id} justify="space-between" wrap="nowrap">
            <Stack gap={0} miw={0}>
              <Text truncate>{record.title}</Text>
              <Text size="xs" c="dimmed">
                {i18n.t("Deleted by {who}, {when}. Kept until {until}.", {
                  who: name(record.deleted_by),
                  when: day(record.deleted_at),
                  until: day(record.until),
                })}{" "}
                {record.merged_into && i18n.t("Restoring it undoes its merge.")}
              </Text>
              {back.error && back.variables.id === record.id && <Alert color="red">{back.error.message}</Alert>}
            </Stack>
            <Button
              size="xs"
              variant="default"
              flex="none"
              aria-label={i18n.t("Restore {title}", { title: record.title })}
              loading={back.isPending && back.variables.id === record.id}
              onClick={(event) => event.detail < 2 && back.mutate(record)}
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
