import { i18n } from "@lingui/core";
import { Alert, Button, Modal, Stack, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { Problem } from "../../api/client";
import { createRecord } from "../../api/records";
import { type Invitation, invite } from "../../api/users";
import { AccessFields, type UserAccess } from "./AccessFields";
import { InvitationLink } from "./InvitationLink";

// InviteDialog creates a user and an invitation link for setting a password.
export function InviteDialog({ onClose }: { onClose: () => void }) {
  const [email, setEmail] = useState("");
  const [name, setName] = useState("");
  const [access, setAccess] = useState<UserAccess>({ roles: [], site: "", signInSites: [], team: "" });
  const [createdId, setCreatedId] = useState(""); // set once the user exists, so a retry only repeats the invitation
  const inviteUser = useMutation({
    mutationFn: async (): Promise<Invitation> => {
      let id = createdId;
      if (!id) {
        const fields = {
          email,
          name,
          roles: access.roles,
          site: access.site || null,
          signin_sites: access.signInSites,
          team: access.team || null,
        };
        id = String((await createRecord("user", fields)).record?.id);
        setCreatedId(id);
      }
      return invite(id, false);
    },
  });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    inviteUser.mutate();
  };
  const error = inviteUser.error;
  const isEmailError = error instanceof Problem && (error.item === "email" || error.code === "already_exists");
  return (
    <Modal opened onClose={onClose} size="lg" title={i18n.t("Invite user")} closeOnClickOutside={false}>
      {inviteUser.data ? (
        <InvitationLink invitation={inviteUser.data} email={email} onClose={onClose} />
      ) : (
        <form onSubmit={submit}>
          <Stack>
            <TextInput
              data-autofocus
              type="email"
              required
              label={i18n.t("Email")}
              value={email}
              disabled={createdId !== ""}
              onChange={(e) => setEmail(e.currentTarget.value)}
              error={isEmailError && error.message}
            />
            <TextInput
              required
              label={i18n.t("Full name")}
              value={name}
              disabled={createdId !== ""}
              onChange={(e) => setName(e.currentTarget.value)}
            />
            <AccessFields value={access} onChange={setAccess} disabled={createdId !== ""} />
            {access.roles.length === 0 && (
              <Alert color="yellow">{i18n.t("A user without a role has no access.")}</Alert>
            )}
            {error && !isEmailError && (
              <Alert color="red" role="alert">
                {error.message}
              </Alert>
            )}
            <Button type="submit" loading={inviteUser.isPending}>
              {i18n.t("Create invitation")}
            </Button>
          </Stack>
        </form>
      )}
    </Modal>
  );
}
