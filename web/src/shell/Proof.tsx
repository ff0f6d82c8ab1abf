import { i18n } from "@lingui/core";
import { Anchor, Button, Group, Modal, PasswordInput, Stack, Text, TextInput } from "@mantine/core";
import { useWindowEvent } from "@mantine/hooks";
import { type FormEvent, useState } from "react";
import { ask, get, Problem } from "../api/client";
import { queries } from "../api/hooks";
import { knowsPasskeys, passkey } from "../api/passkey";
import { useDoubt } from "../api/session";
import type { Session } from "../api/who";

// Proof asks who sits here, above the page, when the session has ended or the node wants to be sure.
export function Proof() {
  const asked = useDoubt();
  if (!asked) return null;
  const ended = asked.doubt === "ended";
  return (
    <Modal
      opened
      onClose={() => asked.answer(false)}
      title={ended ? i18n.t("Sign in again") : i18n.t("Is it still you?")}
      withCloseButton={!ended}
      closeOnClickOutside={false}
      closeOnEscape={!ended}
      zIndex={10_000}
    >
      <ProofForm ended={ended} onProven={() => asked.answer(true)} />
    </Modal>
  );
}

function ProofForm({ ended, onProven }: { ended: boolean; onProven: () => void }) {
  const email = queries.getQueryData<Session>(["session"])?.actor ?? "";
  const [password, setPassword] = useState("");
  const [code, setCode] = useState<string>();
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);

  const accept = (session: Session) => {
    if (email && session.actor !== email) window.location.reload();
    else if (session.owes)
      setError(i18n.t("Your role asks for a second proof. Add it in the other tab, then come back."));
    else onProven();
  };
  const show = async (proof: () => Promise<unknown>) => {
    setBusy(true);
    setError("");
    try {
      accept(await ask("POST", ended ? "session" : "session/confirm", { body: await proof() }));
    } catch (e) {
      if (e instanceof Problem && e.code === "second_factor_required" && code === undefined) setCode("");
      else setError(wrong(e));
    } finally {
      setBusy(false);
    }
  };
  const submit = (event: FormEvent) => {
    event.preventDefault();
    event.stopPropagation();
    show(async () => ({ email, password, ...(code ? { code } : {}) }));
  };
  useWindowEvent("focus", () => {
    if (ended) get("session").then(accept, () => {});
  });

  return (
    <form onSubmit={submit}>
      <Stack gap="sm">
        <Text size="sm">
          {ended
            ? i18n.t("Your session has ended. What you have typed is still here.")
            : i18n.t("What you are about to do asks for a fresh proof of who you are.")}
        </Text>
        <TextInput label={i18n.t("Email")} value={email} readOnly autoComplete="username" />
        <PasswordInput
          label={i18n.t("Password")}
          value={password}
          onChange={(event) => setPassword(event.currentTarget.value)}
          error={code === undefined && error}
          autoComplete="current-password"
          required
          withAsterisk={false}
          data-autofocus
        />
        {code !== undefined && (
          <TextInput
            label={i18n.t("Code of your telephone, or a recovery code")}
            value={code}
            onChange={(event) => setCode(event.currentTarget.value)}
            error={error}
            autoComplete="one-time-code"
            autoFocus
          />
        )}
        <Group justify="space-between">
          <Button type="submit" loading={busy}>
            {ended ? i18n.t("Sign in") : i18n.t("Confirm")}
          </Button>
          {knowsPasskeys() && (
            <Button variant="default" disabled={busy} onClick={() => show(async () => ({ passkey: await passkey() }))}>
              {i18n.t("Use a passkey")}
            </Button>
          )}
        </Group>
        {ended && (
          <Anchor href="/signin?next=/signin/account" target="_blank" size="sm">
            {i18n.t("Sign in another way, in a new tab")}
          </Anchor>
        )}
      </Stack>
    </form>
  );
}

function wrong(error: unknown): string {
  if (error instanceof DOMException && error.name === "NotAllowedError") return i18n.t("No passkey was used.");
  if (error instanceof Problem && error.code === "unauthorized")
    return i18n.t("The password or the code is not right.");
  return error instanceof Error ? error.message : String(error);
}
