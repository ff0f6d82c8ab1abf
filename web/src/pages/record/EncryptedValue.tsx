import { i18n } from "@lingui/core";
import { Button, Group, Modal, Stack, Text, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useEffect, useState } from "react";
import { revealField } from "../../api/records";
import type { Field, Item } from "../../api/types";

const revealDurationMs = 60_000; // ms

// EncryptedValue shows a masked value. To view or copy it, the user must give a reason, which is logged
// with their name.
export function EncryptedValue({ field, item }: { field: Field; item: Item }) {
  const [open, dialog] = useDisclosure();
  const [reason, setReason] = useState("");
  const revealValue = useMutation({
    mutationFn: async (copy: boolean) => {
      const { value } = await revealField(String(item._entity ?? item.entity), item.id, field.name, reason.trim());
      if (copy) await navigator.clipboard.writeText(value);
      return copy ? { copied: true } : { value };
    },
    onSuccess: () => {
      setReason("");
      dialog.close();
    },
    gcTime: 0,
  });
  const { reset } = revealValue;
  useEffect(() => {
    if (!revealValue.data) return;
    const timer = window.setTimeout(reset, revealDurationMs);
    return () => window.clearTimeout(timer);
  }, [revealValue.data, reset]);
  const submit = (event: FormEvent) => {
    event.preventDefault();
    event.stopPropagation(); // do not submit the enclosing record form
    revealValue.mutate(false);
  };
  if (revealValue.data?.value !== undefined) {
    return (
      <Text span role="status">
        {revealValue.data.value}{" "}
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
      <span role="status">{revealValue.data?.copied && i18n.t("Copied")}</span>
      <Modal opened={open} onClose={dialog.close} title={i18n.t("Reveal {field}", { field: field.label })}>
        <form onSubmit={submit}>
          <Stack>
            <TextInput
              data-autofocus
              required
              maxLength={200}
              label={i18n.t("Reason for access")}
              description={i18n.t("The reason is logged with your name and the time.")}
              value={reason}
              onChange={(e) => setReason(e.currentTarget.value)}
              error={revealValue.error?.message}
            />
            <Group>
              <Button type="submit" loading={revealValue.isPending} disabled={reason.trim() === ""}>
                {i18n.t("Show for 1 minute")}
              </Button>
              <Button
                variant="default"
                disabled={revealValue.isPending || reason.trim() === ""}
                onClick={() => revealValue.mutate(true)}
              >
                {i18n.t("Copy to clipboard")}
              </Button>
            </Group>
          </Stack>
        </form>
      </Modal>
    </>
  );
}
