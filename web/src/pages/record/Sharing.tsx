import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, CloseButton, Group, Modal, Stack, Text } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { page } from "../../api/client";
import { queries } from "../../api/hooks";
import { create, remove, tokenOf, usePeople } from "../../api/records";
import type { Entity } from "../../api/types";
import { InputLink } from "../../ui/InputLink";

interface Props {
  entity: Entity;
  id: string;
  title: string;
  onClose: () => void;
}

// Sharing lets a colleague see a record, or edit it, whom his role keeps from it.
export function Sharing({ entity, id, title, onClose }: Props) {
  const [user, setUser] = useState<{ id: string; title: string } | null>(null);
  const [edit, setEdit] = useState(false);
  const name = usePeople();
  const key = ["list", "share", "of", id];
  const shares = useQuery({
    queryKey: key,
    queryFn: async ({ signal }) => (await page("share", { filter: `record == "${id}"`, limit: 100 }, signal)).items,
  });
  const again = () => queries.invalidateQueries({ queryKey: key });
  const add = useMutation({
    mutationFn: () => create("share", { entity: entity.name, record: id, user: user?.id, edit }),
    onSuccess: () => {
      setUser(null);
      return again();
    },
  });
  const end = useMutation({
    mutationFn: (share: NonNullable<typeof shares.data>[number]) => remove("share", share.id, tokenOf(share)),
    onSuccess: again,
  });
  const wrong = shares.error ?? add.error ?? end.error;
  return (
    <Modal opened onClose={onClose} title={i18n.t("Share {title}", { title })}>
      <Stack>
        {shares.data?.map((share) => {
          const who = share.team ? i18n.t("Team {name}", { name: String(share.team) }) : name(String(share.user ?? ""));
          return (
            <Group key={share.id} justify="space-between">
              <Text size="sm">
                {who} – {share.edit ? i18n.t("may edit") : i18n.t("may look")}
              </Text>
              <CloseButton
                aria-label={i18n.t("Share it no longer with {who}", { who })}
                onClick={() => end.mutate(share)}
              />
            </Group>
          );
        })}
        <InputLink
          key={shares.data?.length}
          label={i18n.t("With whom?")}
          name="user"
          target="user"
          typed={user}
          onType={setUser}
          autoFocus={!add.isSuccess}
        />
        <Checkbox label={i18n.t("May edit it too")} checked={edit} onChange={(e) => setEdit(e.currentTarget.checked)} />
        <Text size="sm" c="dimmed">
          {i18n.t("What belongs to it is shared with it. A branch that does not hold it does not get it by this.")}
        </Text>
        {wrong && <Alert color="red">{wrong.message}</Alert>}
        <Button onClick={() => add.mutate()} disabled={!user} loading={add.isPending}>
          {i18n.t("Share")}
        </Button>
      </Stack>
    </Modal>
  );
}
