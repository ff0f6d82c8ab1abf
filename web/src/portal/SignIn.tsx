import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, PasswordInput, Stack, Text, TextInput, Title } from "@mantine/core";
import { type FormEvent, useState } from "react";
import { api, type PortalError } from "./api";
import { FailureAlert } from "./components";
import type { Customer, PortalInfo } from "./types";

// linkTokenFromUrl returns the token of the sign-in link that opened this page, or null. The token is
// redeemed only when the user clicks a button, because email scanners also open links.
const linkTokenFromUrl = () => new URLSearchParams(window.location.hash.slice(1)).get("link");

export function SignIn({ about, onSignIn }: { about: PortalInfo; onSignIn: (me: Customer) => void }) {
  const [link, setLink] = useState(linkTokenFromUrl);
  const [email, setEmail] = useState("");
  const [password, setPassword] = useState("");
  const [byPassword, setByPassword] = useState(!about.mail);
  const [linkSent, setLinkSent] = useState(false);
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState<PortalError>();

  const runRequest = async (action: () => Promise<void>) => {
    setBusy(true);
    setFailure(undefined);
    await action().catch(setFailure);
    setBusy(false);
  };
  const signIn = (credentials: object) =>
    runRequest(async () => {
      window.history.replaceState(null, "", window.location.pathname);
      setLink(null);
      onSignIn(await api.post("/session", { body: credentials }));
    });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    if (byPassword) return signIn({ email, password });
    return runRequest(async () => {
      await api.post("/link", { body: { email, language: i18n.locale } });
      setLinkSent(true);
    });
  };

  return (
    <Stack component="main" maw={380} mx="auto" mt="xl">
      <Title order={1} size="h2">
        {i18n.t("Your orders and invoices")}
      </Title>
      <FailureAlert failure={failure} />
      {link ? (
        <Button size="md" loading={busy} onClick={() => signIn({ link })}>
          {i18n.t("Sign in")}
        </Button>
      ) : linkSent ? (
        <Alert role="status" color="gray">
          {i18n.t(
            "If an account exists for {email}, we have sent a sign-in link to its primary address. The link expires in 15 minutes.",
            {
              email,
            },
          )}
        </Alert>
      ) : (
        <form onSubmit={submit}>
          <Stack>
            <TextInput
              label={i18n.t("Email")}
              type="email"
              autoComplete="username"
              required
              value={email}
              onChange={(e) => setEmail(e.currentTarget.value)}
            />
            {byPassword && (
              <PasswordInput
                label={i18n.t("Password")}
                autoComplete="current-password"
                required
                value={password}
                onChange={(e) => setPassword(e.currentTarget.value)}
              />
            )}
            <Button type="submit" size="md" loading={busy}>
              {byPassword ? i18n.t("Sign in") : i18n.t("Send sign-in link")}
            </Button>
          </Stack>
        </form>
      )}
      {about.mail && !link && (
        <Button
          variant="default"
          onClick={() => {
            setByPassword(!byPassword || linkSent);
            setLinkSent(false);
          }}
        >
          {byPassword ? i18n.t("Sign in with an email link") : i18n.t("Sign in with a password")}
        </Button>
      )}
      {!about.mail && !link && <Text size="sm">{i18n.t("No password yet? Contact us for a sign-in link.")}</Text>}
      {about.help && !link && (
        <Stack gap={4}>
          <Text size="sm">{i18n.t("No account? You can still ask us for help:")}</Text>
          {about.help.map(({ title, url }) => (
            <Anchor key={url} href={url} size="sm">
              {title}
            </Anchor>
          ))}
        </Stack>
      )}
    </Stack>
  );
}
