import { i18n } from "@lingui/core";
import { Button, Group, Modal, Radio, Stack, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { api } from "../../api/client";
import { queryClient } from "../../api/hooks";
import type { Api, Item } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";

type Match = Api["LeadMatch"];

const createNew = "new";

// ConvertLead converts a lead into a new or existing account and contact.
export function ConvertLead({ lead }: { lead: Item }) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <Button onClick={() => setOpen(true)}>{i18n.t("Convert lead…")}</Button>
      {open && <ConvertDialog lead={lead} onClose={() => setOpen(false)} />}
    </>
  );
}

function ConvertDialog({ lead, onClose }: { lead: Item; onClose: () => void }) {
  const navigate = useNavigate();
  const matches = useQuery({
    queryKey: ["item", "lead", lead.id, "matches"],
    queryFn: ({ signal }) => api.get("/lead/{id}/matches", { path: { id: lead.id }, signal }),
  });
  const [account, setAccount] = useState("");
  const [contact, setContact] = useState("");
  const [opportunityName, setOpportunityName] = useState(
    String(lead.company ?? [lead.first_name, lead.last_name].filter(Boolean).join(" ")),
  );
  const convert = useMutation({
    mutationFn: async () => {
      if (matches.isPending) {
        const { data } = await matches.refetch({ throwOnError: true }); // waits for the request that is already running
        if (!data || data.accounts.length + data.contacts.length > 0) return; // let the user see the matches first
      }
      const name = opportunityName.trim();
      const body = {
        account: account || matches.data?.accounts[0]?.id || createNew,
        contact: contact || matches.data?.contacts[0]?.id || createNew,
        ...(name ? { opportunity: { name } } : { no_opportunity: true }),
      };
      return api.post("/lead/{id}/convert", { path: { id: lead.id }, body });
    },
    onSuccess: (writeResult) => {
      if (!writeResult) return;
      queryClient.invalidateQueries({ queryKey: ["item", "lead", lead.id] });
      const created = writeResult.records?.find((r) => r?.entity === "opportunity") ?? writeResult.records?.[0];
      if (created) navigate({ to: "/$entity/$id", params: { entity: created.entity, id: created.id } });
    },
  });
  const matchPicker = (label: string, candidates: Match[] | undefined, value: string, onSelect: (id: string) => void) =>
    candidates &&
    candidates.length > 0 && (
      <Radio.Group label={label} value={value || candidates[0]?.id} onChange={onSelect}>
        <Stack gap={6} mt={4}>
          {candidates.map((candidate) => (
            <Radio
              key={candidate.id}
              value={candidate.id}
              label={candidate.title}
              description={candidate.reasons?.join(", ")}
            />
          ))}
          <Radio value={createNew} label={i18n.t("Create new")} />
        </Stack>
      </Radio.Group>
    );
  return (
    <Modal opened onClose={onClose} title={i18n.t("Convert lead")} closeButtonProps={{ "aria-label": i18n.t("Close") }}>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          convert.mutate();
        }}
      >
        <Stack gap="md">
          {matchPicker(i18n.t("Matching accounts"), matches.data?.accounts, account, setAccount)}
          {matchPicker(i18n.t("Matching contacts"), matches.data?.contacts, contact, setContact)}
          <TextInput
            label={i18n.t("Opportunity")}
            description={i18n.t("Leave blank to convert without creating an opportunity.")}
            data-autofocus
            value={opportunityName}
            onChange={(e) => setOpportunityName(e.currentTarget.value)}
          />
          <ErrorAlert error={convert.error} />
          <Group justify="end">
            <Button variant="default" onClick={onClose}>
              {i18n.t("Cancel")}
            </Button>
            <Button type="submit" loading={convert.isPending}>
              {i18n.t("Convert lead")}
            </Button>
          </Group>
        </Stack>
      </form>
    </Modal>
  );
}
