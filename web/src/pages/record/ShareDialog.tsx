import { i18n } from "@lingui/core";
import { Button, Checkbox, CloseButton, Group, Modal, Stack, Text } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { fetchPage } from "../../api/client";
import { queryClient } from "../../api/hooks";
import { createRecord, etagOf, removeRecord, useUserName } from "../../api/records";
import type { Entity } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { InputLink } from "../../ui/InputLink";

interface Props {
  entity: Entity;
  id: string;
  title: string;
  onClose: () => void;
}

// ShareDialog grants view or edit access to a record to a user whose role does not allow it.
export function ShareDialog({ entity, id, title, onClose }: Props) {
  const [user, setUser] = useState<{ id: string; title: string } | null>(null);
  const [allowEdit, setAllowEdit] = useState(false);
  const userName = useUserName();
  const key = ["list", "share", "of", id];
  const shares = useQuery({
    queryKey: key,
    queryFn: async ({ signal }) =>
      (await fetchPage("share", { filter: `record == "${id}"`, limit: 100 }, signal)).items,
  });
  const refresh = () => queryClient.invalidateQueries({ queryKey: key });
  const addShare = useMutation({
    mutationFn: () => createRecord("share", { entity: entity.name, record: id, user: user?.id, edit: allowEdit }),
    onSuccess: () => {
      setUser(null);
      return refresh();
    },
  });
  const unshare = useMutation({
    mutationFn: (share: NonNullable<typeof shares.data>[number]) => removeRecord("share", share.id, etagOf(share)),
    onSuccess: refresh,
  });
  const error = shares.error ?? addShare.error ?? unshare.error;
  return (
    <Modal opened onClose={onClose} title={i18n.t("Share {title}", { title })}>
      <Stack>
        {shares.data?.map((share) => {
          const grantee = share.team
            ? i18n.t("Team {name}", { name: String(share.team) })
            : userName(String(share.user ?? ""));
          return (
            <Group key={share.id} justify="space-between">
              <Text size="sm">
                {grantee} – {share.edit ? i18n.t("can edit") : i18n.t("can view")}
              </Text>
              <CloseButton
                aria-label={i18n.t("Stop sharing with {who}", { who: grantee })}
                onClick={() => unshare.mutate(share)}
              />
            </Group>
          );
        })}
        <InputLink
          key={shares.data?.length}
          label={i18n.t("Share with")}
          name="user"
          target="user"
          value={user}
          onChange={setUser}
          autoFocus={!addShare.isSuccess}
        />
        <Checkbox
          label={i18n.t("Allow editing")}
          checked={allowEdit}
          onChange={(e) => setAllowEdit(e.currentTarget.checked)}
        />
        <Text size="sm" c="dimmed">
          {i18n.t(
            "Child records are shared too. Sharing does not sync the record to branches that do not already have it.",
          )}
        </Text>
        <ErrorAlert error={error} />
        <Button onClick={() => addShare.mutate()} disabled={!user} loading={addShare.isPending}>
          {i18n.t("Share")}
        </Button>
      </Stack>
    </Modal>
  );
}
