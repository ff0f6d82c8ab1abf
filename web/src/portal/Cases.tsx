import { i18n } from "@lingui/core";
import { Alert, Button, Stack, Text, Textarea, TextInput, Title } from "@mantine/core";
import { type FormEvent, useState } from "react";
import { ask, changed, type Fault, listing, plain, useAsk } from "./ask";
import { useKept } from "./kept";
import { Named } from "./Orders";
import { List, One } from "./parts";
import { go } from "./place";
import { Stars } from "./Stars";
import { day, minute, state } from "./texts";
import type { Me } from "./who";

export function Cases({ me, id }: { me: Me; id?: string }) {
  if (id === "new") return <NewCase me={me} />;
  if (id) return <Case key={id} me={me} id={id} />;
  return (
    <>
      <List
        entity="case"
        query={{ sort: "-created_at" }}
        title={i18n.t("Help")}
        none={i18n.t("You have not asked us anything yet. We are glad to help.")}
        place="help"
        row={(c) => [<Named key="name" name={String(c.subject)} more={day(c.created_at)} />, state("case", c.status)]}
      />
      <Button mt="md" onClick={() => go("help/new")}>
        {i18n.t("Ask a question")}
      </Button>
    </>
  );
}

function NewCase({ me }: { me: Me }) {
  const [subject, setSubject] = useKept("subject");
  const [text, setText] = useKept("question");
  const [busy, setBusy] = useState(false);
  const [fault, setFault] = useState<Fault>();
  const order = new URLSearchParams(window.location.search).get("order");
  const send = async (event: FormEvent) => {
    event.preventDefault();
    setBusy(true);
    setFault(undefined);
    try {
      const asked = { subject, description: text, contact: me.id, order };
      const { record } = await ask("POST", "case", asked);
      setSubject("");
      setText("");
      go(record ? `help/${record.id}` : "help");
    } catch (error) {
      setFault(error as Fault);
      setBusy(false);
    }
  };
  return (
    <form onSubmit={send}>
      <Stack mt="lg">
        <Title order={1} size="h2">
          {i18n.t("How can we help?")}
        </Title>
        <TextInput
          label={i18n.t("What is it about?")}
          required
          maxLength={200}
          value={subject}
          onChange={(e) => setSubject(e.currentTarget.value)}
        />
        <Textarea
          label={i18n.t("Your question")}
          required
          autosize
          minRows={5}
          value={text}
          onChange={(e) => setText(e.currentTarget.value)}
        />
        {fault && (
          <Alert color="red" role="alert">
            {plain(fault)}
          </Alert>
        )}
        <Button type="submit" loading={busy}>
          {i18n.t("Send")}
        </Button>
      </Stack>
    </form>
  );
}

const over = ["closed", "rejected", "duplicate"];

function Case({ me, id }: { me: Me; id: string }) {
  const said = useAsk(listing("message", { filter: `case=="${id}"`, sort: "created_at", limit: 1000 })).data;
  const [text, setText] = useKept(`answer.${id}`);
  const [busy, setBusy] = useState(false);
  const [fault, setFault] = useState<Fault>();
  const send = async (event: FormEvent) => {
    event.preventDefault();
    setBusy(true);
    setFault(undefined);
    await ask("POST", "message", { case: id, body: text }).then(() => {
      setText("");
      changed();
    }, setFault);
    setBusy(false);
  };
  return (
    <One path={`case/${id}`} back={["help", i18n.t("All questions")]}>
      {(asked) => (
        <>
          <div>
            <Title order={1} size="h2">
              {String(asked.subject)}
            </Title>
            <Text>
              {String(asked.number ?? "")} · {state("case", asked.status)}
            </Text>
          </div>
          <Stack gap="sm" aria-live="polite">
            {asked.description ? <Said text={String(asked.description)} at={asked.created_at} mine /> : null}
            {said?.items.map((m) => (
              <Said key={m.id} text={String(m.body)} at={m.created_at} mine={m.from === "customer"} />
            ))}
            {asked.resolution && !said?.items.some((m) => m.body === asked.resolution) ? (
              <Said text={String(asked.resolution)} at={asked.closed_at} />
            ) : null}
          </Stack>
          <form onSubmit={send}>
            <Stack gap="xs">
              <Textarea
                label={i18n.t("Your answer")}
                required
                autosize
                minRows={3}
                value={text}
                onChange={(e) => setText(e.currentTarget.value)}
              />
              {fault && (
                <Alert color="red" role="alert">
                  {plain(fault)}
                </Alert>
              )}
              <Button type="submit" loading={busy} w="fit-content">
                {i18n.t("Send")}
              </Button>
            </Stack>
          </form>
          {(over.includes(String(asked.status)) || said?.items.some((m) => m.from === "company")) && (
            <Stars me={me} about="case" id={id} />
          )}
        </>
      )}
    </One>
  );
}

function Said({ text, at, mine }: { text: string; at: unknown; mine?: boolean }) {
  return (
    <div className="said" data-mine={mine || undefined}>
      <Text size="sm" fw={700}>
        {mine ? i18n.t("You") : i18n.t("We")} · {minute(at)}
      </Text>
      {text}
    </div>
  );
}
