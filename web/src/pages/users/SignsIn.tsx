import { i18n } from "@lingui/core";
import { Alert, Badge, Button, Group, Modal, Text } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { ask } from "../../api/client";
import { queries } from "../../api/hooks";
import { type Invitation, invite, type SignIn, type User } from "../../api/people";
import { ago } from "../../ui/ago";
import { Secret } from "../../ui/Secret";
import { Link } from "./Link";
import { proofOf } from "./proof";

type Doing = "invite" | "afresh" | "signout" | "token" | "revoke";

// SignsIn says how a user signs in, and lets an administrator help or stop him.
export function SignsIn({ user, signIn }: { user: User; signIn?: SignIn }) {
  const [asked, setAsked] = useState<Doing>();
  const [link, setLink] = useState<Invitation>();
  const [token, setToken] = useState("");
  const done = (message: string) => {
    notifications.show({ color: "green", message, closeButtonProps: { "aria-label": i18n.t("Close") } });
  };
  const run = useMutation({
    mutationFn: async (what: Doing) => {
      if (what === "invite" || what === "afresh") setLink(await invite(user.id, what === "afresh"));
      else if (what === "token") setToken((await ask("POST", `user/${user.id}/token`)).token);
      else if (what === "revoke") {
        await ask("DELETE", `user/${user.id}/token`);
        done(i18n.t("The token has ended."));
      } else {
        await ask("POST", `user/${user.id}/sign-out`);
        done(i18n.t("{name} is signed out everywhere.", { name: user.name }));
      }
    },
    onSuccess: () => setAsked(undefined),
    onSettled: () => queries.invalidateQueries({ queryKey: ["list", "user"] }),
  });
  const proof = proofOf(signIn);
  const begin = (what: Doing) => {
    run.reset();
    setAsked(what);
  };
  const { title, about, verb } = asked ? words(asked, user.name || user.email) : { title: "", about: "", verb: "" };
  return (
    <>
      <Group gap="xs">
        <Badge variant="dot" color={proof.color} tt="none">
          {proof.text}
        </Badge>
        <Text size="sm">
          {signIn?.now
            ? i18n.t("Signed in at this node")
            : signIn?.seen
              ? i18n.t("Last here {when}", { when: ago(signIn.seen) })
              : i18n.t("Not here in the last 28 days")}
          {signIn?.invited &&
            ` · ${i18n.t("an invitation waits until {day}", { day: new Date(signIn.invited).toLocaleDateString(i18n.locale) })}`}
        </Text>
      </Group>
      <Group gap="xs">
        <Button variant="default" size="xs" onClick={() => begin(signIn?.ways.length ? "afresh" : "invite")}>
          {signIn?.ways.length ? i18n.t("Lost password or telephone…") : i18n.t("Invite again…")}
        </Button>
        <Button variant="default" size="xs" onClick={() => begin("signout")}>
          {i18n.t("Sign out everywhere…")}
        </Button>
        <Button variant="default" size="xs" onClick={() => begin("token")}>
          {i18n.t("New API token…")}
        </Button>
        <Button variant="default" size="xs" onClick={() => begin("revoke")}>
          {i18n.t("End the API token…")}
        </Button>
      </Group>
      <Modal opened={asked !== undefined} onClose={() => setAsked(undefined)} title={title}>
        <Text mb="sm">{about}</Text>
        {run.error && (
          <Alert color="red" role="alert" mb="sm">
            {run.error.message}
          </Alert>
        )}
        <Button data-autofocus loading={run.isPending} onClick={() => asked && run.mutate(asked)}>
          {verb}
        </Button>
      </Modal>
      <Modal opened={link !== undefined} onClose={() => setLink(undefined)} size="lg" title={i18n.t("Invitation")}>
        {link && <Link made={link} email={user.email} onClose={() => setLink(undefined)} />}
      </Modal>
      <Modal
        opened={token !== ""}
        onClose={() => setToken("")}
        size="lg"
        title={i18n.t("API token")}
        closeOnClickOutside={false}
      >
        <Secret
          label={i18n.t("Token of {name} for this node", { name: user.name })}
          value={token}
          about={i18n.t("It is shown once. Programs that have it may do what this person may; a new password ends it.")}
        />
      </Modal>
    </>
  );
}

function words(what: Doing, name: string): { title: string; about: string; verb: string } {
  switch (what) {
    case "invite":
      return {
        title: i18n.t("Invite again"),
        about: i18n.t("You get a new link by which {name} sets a password. The one before ends.", { name }),
        verb: i18n.t("Make the invitation"),
      };
    case "afresh":
      return {
        title: i18n.t("Lost password or telephone"),
        about: i18n.t(
          "All that {name} signs in with ends now: password, passkeys and telephone. You get a link to begin anew. Make sure first that it is really this person who asks.",
          { name },
        ),
        verb: i18n.t("End all and make a link"),
      };
    case "signout":
      return {
        title: i18n.t("Sign out everywhere"),
        about: i18n.t("{name} has to sign in again at every node, and tokens end too.", { name }),
        verb: i18n.t("Sign out everywhere"),
      };
    case "token":
      return {
        title: i18n.t("New API token"),
        about: i18n.t("By a token a program may do at this node what {name} may. The one before ends.", { name }),
        verb: i18n.t("Make a token"),
      };
    case "revoke":
      return {
        title: i18n.t("End the API token"),
        about: i18n.t("Programs that work with the token of {name} are refused at this node from now on.", { name }),
        verb: i18n.t("End the token"),
      };
  }
}
