import { i18n } from "@lingui/core";
import { Alert, Button, PasswordInput, Stack, Text, TextInput, Title } from "@mantine/core";
import { type FormEvent, useState } from "react";
import { ask, type Fault, plain } from "./ask";
import type { About, Me } from "./who";

// A link is used when somebody presses a button: programs that look at letters open links, too.
const given = () => new URLSearchParams(window.location.hash.slice(1)).get("link");

export function SignIn({ about, onIn }: { about: About; onIn: (me: Me) => void }) {
  const [link, setLink] = useState(given);
  const [email, setEmail] = useState("");
  const [password, setPassword] = useState("");
  const [byPassword, setByPassword] = useState(!about.mail);
  const [sent, setSent] = useState(false);
  const [busy, setBusy] = useState(false);
  const [fault, setFault] = useState<Fault>();

  const run = async (what: () => Promise<void>) => {
    setBusy(true);
    setFault(undefined);
    await what().catch(setFault);
    setBusy(false);
  };
  const enter = (proof: object) =>
    run(async () => {
      window.history.replaceState(null, "", window.location.pathname);
      setLink(null);
      onIn(await ask("POST", "session", proof));
    });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    if (byPassword) return enter({ email, password });
    return run(async () => {
      await ask("POST", "link", { email, language: i18n.locale });
      setSent(true);
    });
  };

  return (
    <Stack component="main" maw={380} mx="auto" mt="xl">
      <Title order={1} size="h2">
        {i18n.t("Your orders and invoices")}
      </Title>
      {fault && (
        <Alert color="red" role="alert">
          {plain(fault)}
        </Alert>
      )}
      {link ? (
        <Button size="md" loading={busy} onClick={() => enter({ link })}>
          {i18n.t("Sign in")}
        </Button>
      ) : sent ? (
        <Alert role="status" color="gray">
          {i18n.t("If we know {email}, a letter with a link is on its way. It works for 15 minutes.", { email })}
        </Alert>
      ) : (
        <form onSubmit={submit}>
          <Stack>
            <TextInput
              label={i18n.t("E-mail address")}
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
              {byPassword ? i18n.t("Sign in") : i18n.t("Send me a link")}
            </Button>
          </Stack>
        </form>
      )}
      {about.mail && !link && (
        <Button
          variant="default"
          onClick={() => {
            setByPassword(!byPassword || sent);
            setSent(false);
          }}
        >
          {byPassword ? i18n.t("Send me a link instead") : i18n.t("Use my password")}
        </Button>
      )}
      {!about.mail && !link && (
        <Text size="sm">{i18n.t("If you have no password yet, ask us for a link by which you get in.")}</Text>
      )}
    </Stack>
  );
}
