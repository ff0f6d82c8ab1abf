import { i18n } from "@lingui/core";
import { Alert, Autocomplete, Button, Card, Group, NumberInput, Stack, Textarea, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { ask } from "../../api/client";
import { queries } from "../../api/hooks";

// Whoever may not see the rights knows these from the beginning; others he types.
const known = ["manager", "sales", "service", "billing", "shipping", "auditor", "data_protection", "admin"];

// Ask asks for a role for a while.
export function Ask() {
  const [open, setOpen] = useState(false);
  const [role, setRole] = useState("");
  const [reason, setReason] = useState("");
  const [ticket, setTicket] = useState("");
  const [minutes, setMinutes] = useState<string | number>(60);
  const run = useMutation({
    mutationFn: () =>
      ask("POST", "emergencies", {
        body: { role: role.trim(), reason, ...(ticket ? { ticket } : {}), minutes: Number(minutes) || 60 },
      }),
    onSuccess: () => {
      setOpen(false);
      setReason("");
      setTicket("");
    },
    onSettled: () => queries.invalidateQueries({ queryKey: ["list", "emergency"] }),
  });
  if (!open) {
    return (
      <Button style={{ alignSelf: "start" }} onClick={() => setOpen(true)}>
        {i18n.t("Ask for a role…")}
      </Button>
    );
  }
  return (
    <Card withBorder>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          run.mutate();
        }}
      >
        <Stack gap="sm">
          <Group align="start">
            <Autocomplete
              flex="2 1 12rem"
              required
              autoFocus
              label={i18n.t("Role")}
              data={known}
              value={role}
              onChange={setRole}
            />
            <NumberInput
              flex="1 1 7rem"
              label={i18n.t("Minutes")}
              min={1}
              max={60}
              value={minutes}
              onChange={setMinutes}
            />
            <TextInput
              flex="1 1 8rem"
              maxLength={120}
              label={i18n.t("Ticket")}
              value={ticket}
              onChange={(e) => setTicket(e.currentTarget.value)}
            />
          </Group>
          <Textarea
            required
            autosize
            maxLength={500}
            label={i18n.t("What has happened?")}
            value={reason}
            onChange={(e) => setReason(e.currentTarget.value)}
          />
          {run.error && (
            <Alert color="red" role="alert">
              {run.error.message}
            </Alert>
          )}
          <Group>
            <Button type="submit" loading={run.isPending} disabled={!role.trim() || !reason.trim()}>
              {i18n.t("Ask")}
            </Button>
            <Button variant="default" onClick={() => setOpen(false)}>
              {i18n.t("Cancel")}
            </Button>
          </Group>
        </Stack>
      </form>
    </Card>
  );
}
