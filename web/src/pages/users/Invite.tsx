import { i18n } from "@lingui/core";
import { Alert, Button, Modal, Stack, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { Problem } from "../../api/client";
import { type Invitation, invite } from "../../api/people";
import { create } from "../../api/records";
import { Link } from "./Link";
import { Place, type Placed } from "./Place";

// Invite makes a user, with a link by which he sets his password.
export function Invite({ onClose }: { onClose: () => void }) {
  const [email, setEmail] = useState("");
  const [name, setName] = useState("");
  const [placed, setPlaced] = useState<Placed>({ roles: [], site: "", team: "" });
  const [made, setMade] = useState(""); // id of the user, if only the invitation has failed
  const run = useMutation({
    mutationFn: async (): Promise<Invitation> => {
      let id = made;
      if (!id) {
        const fields = { email, name, roles: placed.roles, site: placed.site || null, team: placed.team || null };
        id = String((await create("user", fields)).record?.id);
        setMade(id);
      }
      return invite(id, false);
    },
  });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    run.mutate();
  };
  const error = run.error;
  const ofEmail = error instanceof Problem && (error.item === "email" || error.code === "already_exists");
  return (
    <Modal opened onClose={onClose} size="lg" title={i18n.t("Invite somebody")} closeOnClickOutside={false}>
      {run.data ? (
        <Link made={run.data} email={email} onClose={onClose} />
      ) : (
        <form onSubmit={submit}>
          <Stack>
            <TextInput
              data-autofocus
              type="email"
              required
              label={i18n.t("Email")}
              value={email}
              disabled={made !== ""}
              onChange={(e) => setEmail(e.currentTarget.value)}
              error={ofEmail && error.message}
            />
            <TextInput
              required
              label={i18n.t("Name")}
              value={name}
              disabled={made !== ""}
              onChange={(e) => setName(e.currentTarget.value)}
            />
            <Place value={placed} onChange={setPlaced} disabled={made !== ""} />
            {placed.roles.length === 0 && (
              <Alert color="yellow">
                {i18n.t("Without a role somebody may do what the role “unassigned” lets him.")}
              </Alert>
            )}
            {error && !ofEmail && (
              <Alert color="red" role="alert">
                {error.message}
              </Alert>
            )}
            <Button type="submit" loading={run.isPending}>
              {i18n.t("Make the invitation")}
            </Button>
          </Stack>
        </form>
      )}
    </Modal>
  );
}
