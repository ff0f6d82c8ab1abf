import { i18n } from "@lingui/core";
import { Button, Stack, Text, Textarea, TextInput, Title } from "@mantine/core";
import { type FormEvent, useState } from "react";
import { api, type PortalError, refetchAll, useRecords } from "./api";
import { FailureAlert, RecordList, RecordView } from "./components";
import { useDraftText } from "./drafts";
import { formatDate, formatDateTime, statusLabel } from "./format";
import { navigate } from "./navigation";
import { TitleWithDetail } from "./Orders";
import { Rating } from "./Rating";
import type { Customer } from "./types";

export function Cases({ me, id }: { me: Customer; id?: string }) {
  if (id === "new") return <NewCase me={me} />;
  if (id) return <Case key={id} me={me} id={id} />;
  return (
    <>
      <RecordList
        entity="case"
        query={{ sort: "-created_at" }}
        title={i18n.t("Help")}
        emptyText={i18n.t("You have no support requests yet.")}
        basePath="help"
        row={(c) => [
          <TitleWithDetail key="name" name={String(c.subject)} detail={formatDate(c.created_at)} />,
          statusLabel("case", c.status),
        ]}
      />
      <Button mt="md" onClick={() => navigate("help/new")}>
        {i18n.t("New request")}
      </Button>
    </>
  );
}

function NewCase({ me }: { me: Customer }) {
  const [subject, setSubject] = useDraftText("subject");
  const [text, setText] = useDraftText("question");
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState<PortalError>();
  const order = new URLSearchParams(window.location.search).get("order");
  const send = async (event: FormEvent) => {
    event.preventDefault();
    setBusy(true);
    setFailure(undefined);
    try {
      const supportCase = { subject, description: text, contact: me.id, order };
      const { record } = await api.post("/{entity}", { path: { entity: "case" }, body: supportCase });
      setSubject("");
      setText("");
      navigate(record ? `help/${record.id}` : "help");
    } catch (error) {
      setFailure(error as PortalError);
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
          label={i18n.t("Subject")}
          required
          maxLength={200}
          value={subject}
          onChange={(e) => setSubject(e.currentTarget.value)}
        />
        <Textarea
          label={i18n.t("Description")}
          required
          autosize
          minRows={5}
          value={text}
          onChange={(e) => setText(e.currentTarget.value)}
        />
        <FailureAlert failure={failure} />
        <Button type="submit" loading={busy}>
          {i18n.t("Send")}
        </Button>
      </Stack>
    </form>
  );
}

const closedStatuses = ["closed", "rejected", "duplicate"];

function Case({ me, id }: { me: Customer; id: string }) {
  const messages = useRecords("message", { filter: `case=="${id}"`, sort: "created_at", limit: 1000 }).data;
  const [text, setText] = useDraftText(`answer.${id}`);
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState<PortalError>();
  const send = async (event: FormEvent) => {
    event.preventDefault();
    setBusy(true);
    setFailure(undefined);
    await api.post("/{entity}", { path: { entity: "message" }, body: { case: id, body: text } }).then(() => {
      setText("");
      refetchAll();
    }, setFailure);
    setBusy(false);
  };
  return (
    <RecordView entity="case" id={id} back={["help", i18n.t("All requests")]}>
      {(supportCase) => (
        <>
          <div>
            <Title order={1} size="h2">
              {String(supportCase.subject)}
            </Title>
            <Text>
              {String(supportCase.number ?? "")} · {statusLabel("case", supportCase.status)}
            </Text>
          </div>
          <Stack gap="sm" aria-live="polite">
            {supportCase.description ? (
              <Message text={String(supportCase.description)} sentAt={supportCase.created_at} fromCustomer />
            ) : null}
            {messages?.items.map((m) => (
              <Message key={m.id} text={String(m.body)} sentAt={m.created_at} fromCustomer={m.from === "customer"} />
            ))}
            {supportCase.resolution && !messages?.items.some((m) => m.body === supportCase.resolution) ? (
              <Message text={String(supportCase.resolution)} sentAt={supportCase.closed_at} />
            ) : null}
          </Stack>
          <form onSubmit={send}>
            <Stack gap="xs">
              <Textarea
                label={i18n.t("Your reply")}
                required
                autosize
                minRows={3}
                value={text}
                onChange={(e) => setText(e.currentTarget.value)}
              />
              <FailureAlert failure={failure} />
              <Button type="submit" loading={busy} w="fit-content">
                {i18n.t("Send")}
              </Button>
            </Stack>
          </form>
          {(closedStatuses.includes(String(supportCase.status)) ||
            messages?.items.some((m) => m.from === "company")) && <Rating me={me} entity="case" id={id} />}
        </>
      )}
    </RecordView>
  );
}

function Message({ text, sentAt, fromCustomer }: { text: string; sentAt: unknown; fromCustomer?: boolean }) {
  return (
    <div className="message" data-mine={fromCustomer || undefined}>
      <Text size="sm" fw={700}>
        {fromCustomer ? i18n.t("You") : i18n.t("Support")} · {formatDateTime(sentAt)}
      </Text>
      {text}
    </div>
  );
}
