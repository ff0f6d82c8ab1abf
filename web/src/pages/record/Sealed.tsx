import { i18n } from "@lingui/core";
import { Button, Group, Modal, Stack, Text, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useEffect, useState } from "react";
import { reveal } from "../../api/records";
import type { Field, Item } from "../../api/types";

const shownFor = 60_000; // ms

// Sealed shows that a value is there. Whoever wants to read or copy it says why, which is kept with their name.
export function Sealed({ field, item }: { field: Field; item: Item }) {
  const [open, dialog] = useDisclosure();
  const [reason, setReason] = useState("");
  const look = useMutation({
    mutationFn: async (copy: boolean) => {
      const { value } = await reveal(String(item._entity ?? item.entity), item.id, field.name, reason.trim());
      if (copy) await navigator.clipboard.writeText(value);
      return copy ? { copied: true } : { value };
    },
    onSuccess: () => {
      setReason("");
      dialog.close();
    },
    gcTime: 0,
  });
  const { reset } = look;
  useEffect(() => {
    if (!look.data) return;
    const timer = window.setTimeout(reset, shownFor);
    return () => window.clearTimeout(timer);
  }, [look.data, reset]);
  const submit = (event: FormEvent) => {
    event.preventDefault();
    event.stopPropagation(); // the record's own form is around it
    look.mutate(false);
  };
  if (look.data?.value !== undefined) {
    return (
      <Text span role="status">
        {look.data.value}{" "}
        <Button size="compact-xs" variant="subtle" onClick={reset}>
          {i18n.t("Hide")}
        </Button>
      </Text>
    );
  }
  return (
    <>
      <span aria-hidden>••••••</span>{" "}
      <Button
        size="compact-xs"
        variant="subtle"
        onClick={() => {
          reset();
          dialog.open();
        }}
        aria-label={i18n.t("Reveal {field}…", { field: field.label })}
      >
        {i18n.t("Reveal…")}
      </Button>
      <span role="status">{look.data?.copied && i18n.t("Copied")}</span>
      <Modal opened={open} onClose={dialog.close} title={i18n.t("Reveal {field}", { field: field.label })}>
        <form onSubmit={submit}>
          <Stack>
            <TextInput
              data-autofocus
              required
              maxLength={200}
              label={i18n.t("Why do you have to see it?")}
              description={i18n.t("This is kept with your name and the time.")}
              value={reason}
              onChange={(e) => setReason(e.currentTarget.value)}
              error={look.error?.message}
            />
            <Group>
              <Button type="submit" loading={look.isPending} disabled={reason.trim() === ""}>
                {i18n.t("Show it for a minute")}
              </Button>
              <Button
                variant="default"
                disabled={look.isPending || reason.trim() === ""}
                onClick={() => look.mutate(true)}
              >
                {i18n.t("Copy it unseen")}
              </Button>
            </Group>
          </Stack>
        </form>
      </Modal>
    </>
  );
}
