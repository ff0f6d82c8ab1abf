import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack, Text, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { api } from "../../api/client";
import { queryClient } from "../../api/hooks";
import { type Lease, leaseSentence } from "../syncStatus";

// LeaseBanner says that the branch's offline lease is about to expire or has expired, and takes an extension
// code. It needs only the node's status, which is also served while the branch is locked.
export function LeaseBanner({ lease }: { lease: Lease }) {
  const [formOpen, setFormOpen] = useState(false);
  return (
    <Alert color={lease.state === "expiring" ? "yellow" : "red"} mb="md" role="status">
      <Stack gap="xs" align="flex-start">
        <Text size="sm">{leaseSentence(lease)}</Text>
        {lease.clock_jumped && (
          <Text size="sm">
            {i18n.t("A jump of the server's clock was counted as time offline. A new extension code corrects this.")}
          </Text>
        )}
        {formOpen ? (
          <ExtensionForm leaseId={lease.id} onDone={() => setFormOpen(false)} />
        ) : (
          <Button variant="default" size="xs" onClick={() => setFormOpen(true)}>
            {i18n.t("Enter extension code")}
          </Button>
        )}
      </Stack>
    </Alert>
  );
}

function ExtensionForm({ leaseId, onDone }: { leaseId: string; onDone: () => void }) {
  const [code, setCode] = useState("");
  const extend = useMutation({
    mutationFn: () => api.post("/status/lease/extend", { body: { code } }),
    onSuccess: () => {
      onDone();
      void queryClient.invalidateQueries(); // reads failed while the branch was locked
    },
  });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    extend.mutate();
  };
  return (
    <form onSubmit={submit}>
      <TextInput
        label={i18n.t("Extension code")}
        description={i18n.t("Call head office and read out this lease ID: {id}", { id: leaseId })}
        value={code}
        onChange={(event) => setCode(event.currentTarget.value)}
        error={extend.error?.message}
        inputMode="numeric"
        autoComplete="off"
        required
        withAsterisk={false}
        autoFocus
      />
      <Group gap="xs" mt="xs">
        <Button type="submit" size="xs" loading={extend.isPending}>
          {i18n.t("Extend")}
        </Button>
        <Button variant="default" size="xs" onClick={onDone}>
          {i18n.t("Cancel")}
        </Button>
      </Group>
    </form>
  );
}
