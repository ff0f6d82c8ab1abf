import { i18n } from "@lingui/core";
import { Button, Stack, Text, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { api } from "../../api/client";
import { useHasPrivilege } from "../../api/currentUser";
import type { FleetNode } from "../../api/fleet";
import { useStatus } from "../../api/hooks";

// UnlockKey lets an admin at head office get the key that unlocks an offline branch.
export function UnlockKey({ node }: { node: FleetNode }) {
  const isAdmin = useHasPrivilege("administer");
  const atMaster = useStatus().data?.role === "master";
  const [open, setOpen] = useState(false);
  const create = useMutation({
    mutationFn: (form: FormData) => {
      const reason = String.fromCharCode(...new TextEncoder().encode(String(form.get("reason")))); // a header holds bytes
      return api.post("/node/{id}/unlock-key", {
        path: { id: node.id },
        header: { "Tradepost-Reason": reason },
        body: { lock: String(form.get("lock")) },
      });
    },
  });
  const submit = (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault();
    create.mutate(new FormData(event.currentTarget));
  };
  if (!isAdmin || !atMaster || node.role !== "replica") return null;
  if (!open) {
    return (
      <Button variant="default" size="xs" mt="sm" onClick={() => setOpen(true)}>
        {i18n.t("Unlock by phone")}
      </Button>
    );
  }
  return (
    <form onSubmit={submit}>
      <Stack gap="xs" mt="sm" align="flex-start">
        <Text size="sm">
          {i18n.t(
            "First call the branch back at a known number. Anyone with this key and its server can read its data.",
          )}
        </Text>
        <TextInput name="lock" label={i18n.t("Lock ID")} error={create.error?.message} required autoFocus />
        <TextInput name="reason" label={i18n.t("Who asked, and why")} maxLength={200} required />
        <Button type="submit" size="xs" loading={create.isPending}>
          {i18n.t("Show unlock key")}
        </Button>
        <Text ff="monospace" role="status">
          {create.data?.key.replaceAll("-", " ")}
        </Text>
      </Stack>
    </form>
  );
}
