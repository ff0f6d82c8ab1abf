import { i18n } from "@lingui/core";
import { Anchor, Button, Group, Modal, PasswordInput, Stack, Text, TextInput } from "@mantine/core";
import { useWindowEvent } from "@mantine/hooks";
import { type FormEvent, useState } from "react";
import { api, type PostBody, Problem } from "../api/client";
import type { Session } from "../api/currentUser";
import { queryClient } from "../api/hooks";
import { getPasskeyAssertion, supportsPasskeys } from "../api/passkey";
import { useReauthPrompt } from "../api/reauth";

// ReauthDialog prompts the user to authenticate when the session has ended or step-up authentication is
// required.
export function ReauthDialog() {
  const reauthPrompt = useReauthPrompt();
  if (!reauthPrompt) return null;
  const ended = reauthPrompt.reason === "ended";
  return (
    <Modal
      opened
      onClose={() => reauthPrompt.finish(false)}
      title={ended ? i18n.t("Sign in again") : i18n.t("Confirm your identity")}
      withCloseButton={!ended}
      closeOnClickOutside={false}
      closeOnEscape={!ended}
      zIndex={10_000}
    >
      <ReauthForm ended={ended} onSuccess={() => reauthPrompt.finish(true)} />
    </Modal>
  );
}

function ReauthForm({ ended, onSuccess }: { ended: boolean; onSuccess: () => void }) {
  const email = queryClient.getQueryData<Session>(["session"])?.actor ?? "";
  const [password, setPassword] = useState("");
  const [code, setCode] = useState<string>();
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);

  const handleSession = (session: Session) => {
    if (email && session.actor !== email) window.location.reload();
    else if (session.pending_mfa)
      setError(i18n.t("Your role requires two-factor authentication. Set it up in the other tab, then return here."));
    else onSuccess();
  };
  const authenticate = async (getCredentials: () => Promise<PostBody<"/session/confirm">>) => {
    setBusy(true);
    setError("");
    try {
      handleSession(await api.post(ended ? "/session" : "/session/confirm", { body: await getCredentials() }));
    } catch (e) {
      if (e instanceof Problem && e.code === "second_factor_required" && code === undefined) setCode("");
      else setError(errorText(e));
    } finally {
      setBusy(false);
    }
  };
  const submit = (event: FormEvent) => {
    event.preventDefault();
    event.stopPropagation();
    authenticate(async () => ({ email, password, ...(code ? { code } : {}) }));
  };
  useWindowEvent("focus", () => {
    if (ended) api.get("/session").then(handleSession, () => {});
  });

  return (
    <form onSubmit={submit}>
      <Stack gap="sm">
        <Text size="sm">
          {ended
            ? i18n.t("Your session has expired. Your unsaved changes are still here.")
            : i18n.t("For security, confirm your identity to continue.")}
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
            label={i18n.t("Authenticator app code or recovery code")}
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
          {supportsPasskeys() && (
            <Button
              variant="default"
              disabled={busy}
              onClick={() => authenticate(async () => ({ passkey: await getPasskeyAssertion() }))}
            >
              {i18n.t("Use a passkey")}
            </Button>
          )}
        </Group>
        {ended && (
          <Anchor href="/signin?next=/signin/account" target="_blank" size="sm">
            {i18n.t("Use another sign-in method (opens a new tab)")}
          </Anchor>
        )}
      </Stack>
    </form>
  );
}

function errorText(error: unknown): string {
  if (error instanceof DOMException && error.name === "NotAllowedError")
    return i18n.t("Passkey sign-in was canceled or timed out.");
  if (error instanceof Problem && error.code === "unauthorized") return i18n.t("Incorrect password or code.");
  return error instanceof Error ? error.message : String(error);
}
