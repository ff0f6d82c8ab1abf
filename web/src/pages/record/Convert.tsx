import { i18n } from "@lingui/core";
import { Alert, Button, Group, Modal, Radio, Stack, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { ask, get } from "../../api/client";
import { queries } from "../../api/hooks";
import type { Api, Item } from "../../api/types";

type Alike = Api["Likeness"];

const another = "new";

// Convert makes a customer of a lead, or adds it to one that is there already.
export function Convert({ lead }: { lead: Item }) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <Button onClick={() => setOpen(true)}>{i18n.t("Make it a customer…")}</Button>
      {open && <Asked lead={lead} onClose={() => setOpen(false)} />}
    </>
  );
}

function Asked({ lead, onClose }: { lead: Item; onClose: () => void }) {
  const navigate = useNavigate();
  const alike = useQuery({
    queryKey: ["item", "lead", lead.id, "likenesses"],
    queryFn: ({ signal }) => get(`lead/${lead.id}/likenesses`, {}, signal),
  });
  const [account, setAccount] = useState("");
  const [contact, setContact] = useState("");
  const [deal, setDeal] = useState(String(lead.company ?? ""));
  const convert = useMutation({
    mutationFn: async () => {
      if (alike.isPending) {
        const { data } = await alike.refetch({ throwOnError: true }); // joins the request that is on its way
        if (!data || data.accounts.length + data.contacts.length > 0) return; // nobody has seen the choice yet
      }
      const name = deal.trim();
      const body = {
        account: account || alike.data?.accounts[0]?.id || another,
        contact: contact || alike.data?.contacts[0]?.id || another,
        ...(name ? { opportunity: { name } } : { no_opportunity: true }),
      };
      return ask("POST", `lead/${lead.id}/convert`, { body });
    },
    onSuccess: (written) => {
      if (!written) return;
      queries.invalidateQueries({ queryKey: ["item", "lead", lead.id] });
      const made = written.records?.find((r) => r?.entity === "opportunity") ?? written.records?.[0];
      if (made) navigate({ to: "/$entity/$id", params: { entity: made.entity, id: made.id } as never });
    },
  });
  const choice = (label: string, found: Alike[] | undefined, value: string, set: (id: string) => void) =>
    found &&
    found.length > 0 && (
      <Radio.Group label={label} value={value || found[0]?.id} onChange={set}>
        <Stack gap={6} mt={4}>
          {found.map((a) => (
            <Radio key={a.id} value={a.id} label={a.title} description={a.reasons?.join(", ")} />
          ))}
          <Radio value={another} label={i18n.t("A new one")} />
        </Stack>
      </Radio.Group>
    );
  return (
    <Modal
      opened
      onClose={onClose}
      title={i18n.t("Make it a customer")}
      closeButtonProps={{ "aria-label": i18n.t("Close") }}
    >
      <form
        onKeyDown={(e) => e.stopPropagation()} // the page below saves by Enter, too
        onSubmit={(e) => {
          e.preventDefault();
          convert.mutate();
        }}
      >
        <Stack gap="md">
          {choice(i18n.t("The company may be there already"), alike.data?.accounts, account, setAccount)}
          {choice(i18n.t("The person may be there already"), alike.data?.contacts, contact, setContact)}
          <TextInput
            label={i18n.t("Opportunity")}
            description={i18n.t("What may be sold? Leave it empty if there is nothing yet.")}
            data-autofocus
            value={deal}
            onChange={(e) => setDeal(e.currentTarget.value)}
          />
          {convert.error && (
            <Alert color="red" role="alert">
              {convert.error.message}
            </Alert>
          )}
          <Group justify="end">
            <Button variant="default" onClick={onClose}>
              {i18n.t("Cancel")}
            </Button>
            <Button type="submit" loading={convert.isPending}>
              {i18n.t("Make it a customer")}
            </Button>
          </Group>
        </Stack>
      </form>
    </Modal>
  );
}
