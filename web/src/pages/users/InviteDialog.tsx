import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, CloseButton, Group, Modal, Stack, TextInput } from "@mantine/core";
import { useListState } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { Problem } from "../../api/client";
import { useSession } from "../../api/currentUser";
import type { Delegation } from "../../api/delegation";
import { useStatus } from "../../api/hooks";
import { createRecord, newID } from "../../api/records";
import { useSites } from "../../api/sites";
import { type Invitation, invite } from "../../api/users";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { AccessFields, type UserAccess } from "./AccessFields";
import { InvitationLink } from "./InvitationLink";
import { RoleSelect } from "./RoleSelect";

interface Invitee {
  id: string;
  email: string;
  name: string;
  created?: boolean; // the user exists, so a retry only repeats the invitation
  invitation?: Invitation;
  error?: Error;
}

const newInvitee = (): Invitee => ({ id: newID(), email: "", name: "" });

// InviteDialog creates users with the same access, and invites each to set a password. A site manager passes their
// delegation.
export function InviteDialog({ delegation, onClose }: { delegation?: Delegation; onClose: () => void }) {
  const canEmail = useSession().data?.mail ?? false;
  const site = useStatus().data?.site ?? "";
  const sites = useSites().data;
  const [invitees, list] = useListState([newInvitee()]);
  const [access, setAccess] = useState<UserAccess>({
    roles: !delegation || delegation.roles.includes("sales") ? ["sales"] : [],
    site: delegation?.site ?? site,
    signInSites: [],
    team: "",
  });
  const [sendEmail, setSendEmail] = useState(canEmail && !delegation);
  const inviteAll = useMutation({
    mutationFn: async () => {
      const shared = {
        roles: access.roles,
        site: access.site || null,
        signin_sites: access.signInSites,
        team: access.team || null,
        locale: sites?.find((s) => s.name === access.site)?.language || null,
      };
      for (const [i, { id, email, name, created, invitation }] of invitees.entries()) {
        if (invitation) continue;
        try {
          if (!created) await createRecord("user", { id, email, name, ...shared });
          list.setItemProp(i, "created", true);
          list.setItemProp(i, "invitation", await invite(id, false, sendEmail));
        } catch (error) {
          const isTaken = error instanceof Problem && error.code === "duplicate_key";
          list.setItemProp(
            i,
            "error",
            isTaken ? new Error(i18n.t("{email} is already a user.", { email })) : (error as Error),
          );
        }
      }
    },
  });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    inviteAll.mutate();
  };
  const busy = inviteAll.isPending;
  return (
    <Modal opened onClose={onClose} size="lg" title={i18n.t("Invite users")} closeOnClickOutside={false}>
      <form onSubmit={submit}>
        <Stack>
          {invitees.map((invitee, i) => (
            <InviteeRow
              key={invitee.id}
              invitee={invitee}
              onChange={(field, value) => list.setItemProp(i, field, value)}
              onRemove={invitees.length > 1 && !busy && !invitee.created ? () => list.remove(i) : undefined}
            />
          ))}
          {invitees.every((invitee) => invitee.invitation) ? (
            <Button onClick={onClose}>{i18n.t("Done")}</Button>
          ) : (
            <>
              <Button variant="default" size="xs" mr="auto" disabled={busy} onClick={() => list.append(newInvitee())}>
                {i18n.t("Add another user")}
              </Button>
              {delegation ? (
                <RoleSelect
                  roles={delegation.roles}
                  value={access.roles}
                  onChange={(roles) => setAccess({ ...access, roles })}
                  disabled={invitees.some((invitee) => invitee.created)}
                />
              ) : (
                <AccessFields
                  value={access}
                  onChange={setAccess}
                  disabled={invitees.some((invitee) => invitee.created)}
                />
              )}
              {access.roles.length === 0 && (
                <Alert color="yellow">{i18n.t("A user without a role has no access.")}</Alert>
              )}
              {canEmail && (
                <Checkbox
                  label={i18n.t("Send by email")}
                  checked={sendEmail}
                  onChange={(e) => setSendEmail(e.currentTarget.checked)}
                />
              )}
              <Button type="submit" loading={busy}>
                {sendEmail ? i18n.t("Send invitations") : i18n.t("Create invitation links")}
              </Button>
            </>
          )}
        </Stack>
      </form>
    </Modal>
  );
}

interface RowProps {
  invitee: Invitee;
  onChange: (field: "email" | "name", value: string) => void;
  onRemove?: () => void;
}

function InviteeRow({ invitee: { email, name, created, invitation, error }, onChange, onRemove }: RowProps) {
  if (invitation?.sent_to) return <Alert color="green">{i18n.t("Invitation sent to {email}", { email })}</Alert>;
  if (invitation) return <InvitationLink invitation={invitation} email={email} />;
  const common = { required: true, flex: 1, disabled: created };
  return (
    <>
      <Group align="flex-end" wrap="nowrap">
        <TextInput
          {...common}
          autoFocus
          data-autofocus
          type="email"
          label={i18n.t("Email")}
          value={email}
          onChange={(e) => onChange("email", e.currentTarget.value)}
        />
        <TextInput
          {...common}
          label={i18n.t("Full name")}
          value={name}
          onChange={(e) => onChange("name", e.currentTarget.value)}
        />
        {onRemove && <CloseButton mb={4} aria-label={i18n.t("Remove")} onClick={onRemove} />}
      </Group>
      <ErrorAlert error={error} />
    </>
  );
}
