import { i18n } from "@lingui/core";
import { Autocomplete, Button, Card, Group, NumberInput, Stack, Textarea, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { queryClient } from "../../api/hooks";
import { ErrorAlert } from "../../ui/ErrorAlert";

// The role input suggests this fixed list, because the user may not be allowed to list the existing roles.
// Other roles can be typed in.
const defaultRoles = ["manager", "sales", "service", "billing", "shipping", "auditor", "data_protection", "admin"];

// RequestForm requests a temporary role.
export function RequestForm() {
  const [open, setOpen] = useState(false);
  const [role, setRole] = useState("");
  const [reason, setReason] = useState("");
  const [ticket, setTicket] = useState("");
  const [minutes, setMinutes] = useState<string | number>(60);
  const request = useMutation({
    mutationFn: () =>
      api.post("/break-glass", {
        body: { role: role.trim(), reason, ...(ticket ? { ticket } : {}), minutes: Number(minutes) || 60 },
      }),
    onSuccess: () => {
      setOpen(false);
      setReason("");
      setTicket("");
    },
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["list", "break_glass"] }),
  });
  if (!open) {
    return (
      <Button style={{ alignSelf: "start" }} onClick={() => setOpen(true)}>
        {i18n.t("Request access…")}
      </Button>
    );
  }
  return (
    <Card withBorder>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          request.mutate();
        }}
      >
        <Stack gap="sm">
          <Group align="start">
            <Autocomplete
              flex="2 1 12rem"
              required
              autoFocus
              label={i18n.t("Role")}
              data={defaultRoles}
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
            label={i18n.t("Reason")}
            value={reason}
            onChange={(e) => setReason(e.currentTarget.value)}
          />
          <ErrorAlert error={request.error} />
          <Group>
            <Button type="submit" loading={request.isPending} disabled={!role.trim() || !reason.trim()}>
              {i18n.t("Submit request")}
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
