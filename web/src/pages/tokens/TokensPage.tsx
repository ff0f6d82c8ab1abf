import { i18n } from "@lingui/core";
import { Alert, Anchor, Badge, Button, Card, Group, Modal, Stack, Text, Title } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { begin, type Connector, drop, rotate, stop, useConnectors } from "../../api/connectors";
import { useMay } from "../../api/who";
import { Icon } from "../../shell/Icon";
import { HeadOffice, useHeadOffice } from "../../ui/HeadOffice";
import { Secret } from "../../ui/Secret";
import { Add } from "./Add";

// TokensPage lists the programs that work with the company's records, each with a token of its own.
export function TokensPage() {
  const connectors = useConnectors();
  const master = useHeadOffice();
  const [open, dialog] = useDisclosure();
  return (
    <Stack maw={860}>
      <Group justify="space-between">
        <Title order={1}>{i18n.t("Programs and their tokens")}</Title>
        <Button onClick={dialog.open} disabled={!master} leftSection={<Icon name="plus" />}>
          {i18n.t("New program")}
        </Button>
      </Group>
      <Text maw={720}>
        {i18n.t(
          "A web shop or an ERP works here by a token. Each program has one of its own, so that it can be held to what it needs, and stopped without stopping others.",
        )}
      </Text>
      <HeadOffice />
      {connectors.error && <Alert color="red">{connectors.error.message}</Alert>}
      {connectors.data?.length === 0 && <Text>{i18n.t("No program works here yet.")}</Text>}
      {connectors.data?.map((c) => (
        <Program key={c.id} connector={c} disabled={!master} />
      ))}
      {open && <Add onClose={dialog.close} />}
    </Stack>
  );
}

type Doing = "rotate" | "stolen" | "stop" | "begin" | "drop";

function Program({ connector: c, disabled }: { connector: Connector; disabled: boolean }) {
  const [asked, setAsked] = useState<Doing>();
  const [secret, setSecret] = useState("");
  const audits = useMay("audit");
  const run = useMutation({
    mutationFn: async (what: Doing) => {
      if (what === "rotate" || what === "stolen") setSecret(await rotate(c, what === "stolen"));
      else if (what === "stop") await stop(c);
      else if (what === "begin") await begin(c);
      else await drop(c);
    },
    onSuccess: () => setAsked(undefined),
  });
  const over = Date.parse(c.until) < Date.now();
  const day = new Date(c.until).toLocaleDateString(i18n.locale, { dateStyle: "medium" });
  const serves = c.active && !over;
  const begins = (what: Doing) => {
    run.reset();
    setAsked(what);
  };
  const words = asked && wordsOf(asked, c.name);
  return (
    <Card withBorder component="article" aria-label={c.name}>
      <Stack gap="xs">
        <Group justify="space-between">
          <Title order={2} size="h4">
            {c.name}
          </Title>
          <Badge color={serves ? "green.9" : "gray.7"} tt="none">
            {!c.active
              ? i18n.t("stopped")
              : over
                ? i18n.t("ended {day}", { day })
                : i18n.t("works until {day}", { day })}
          </Badge>
        </Group>
        <Text size="sm">
          {i18n.t("Roles: {roles}", { roles: c.roles.join(", ") })} ·{" "}
          {c.addresses.length > 0
            ? i18n.t("only from {addresses}", { addresses: c.addresses.join(", ") })
            : i18n.t("from any address")}
          {c.site && ` · ${i18n.t("territories of {site}", { site: c.site })}`} ·{" "}
          {i18n.t("refused after {n, plural, one {# day} other {# days}} without use", { n: c.idleDays })}
        </Text>
        <Group gap="xs">
          {serves ? (
            <>
              <Button size="xs" variant="default" disabled={disabled} onClick={() => begins("rotate")}>
                {i18n.t("New token…")}
              </Button>
              <Button size="xs" variant="default" disabled={disabled} onClick={() => begins("stolen")}>
                {i18n.t("Token stolen…")}
              </Button>
              <Button size="xs" variant="default" disabled={disabled} onClick={() => begins("stop")}>
                {i18n.t("Stop…")}
              </Button>
            </>
          ) : (
            <>
              <Button size="xs" variant="default" disabled={disabled} onClick={() => begins("begin")}>
                {i18n.t("Let it work again…")}
              </Button>
              <Button size="xs" variant="default" disabled={disabled} onClick={() => begins("drop")}>
                {i18n.t("Remove…")}
              </Button>
            </>
          )}
          {audits && (
            <Anchor component={Link} to="/admin/audit" search={{ actor: `connector:${c.name}` } as never} size="sm">
              {i18n.t("What it has seen and done")}
            </Anchor>
          )}
        </Group>
      </Stack>
      <Modal opened={asked !== undefined} onClose={() => setAsked(undefined)} title={words?.title}>
        <Text mb="sm">{words?.about}</Text>
        {run.error && (
          <Alert color="red" role="alert" mb="sm">
            {run.error.message}
          </Alert>
        )}
        <Button data-autofocus loading={run.isPending} onClick={() => asked && run.mutate(asked)}>
          {words?.verb}
        </Button>
      </Modal>
      <Modal opened={secret !== ""} onClose={() => setSecret("")} size="lg" title={c.name} closeOnClickOutside={false}>
        <Secret
          label={i18n.t("Token of {name}", { name: c.name })}
          value={secret}
          about={i18n.t("It is shown once. Nobody can look it up again, only make another one.")}
        />
      </Modal>
    </Card>
  );
}

function wordsOf(what: Doing, name: string): { title: string; about: string; verb: string } {
  switch (what) {
    case "rotate":
      return {
        title: i18n.t("New token for {name}", { name }),
        about: i18n.t("The old one is taken for a day more, so that the program need not stop."),
        verb: i18n.t("Make a token"),
      };
    case "stolen":
      return {
        title: i18n.t("The token of {name} was stolen", { name }),
        about: i18n.t(
          "The old one is refused at once, at every branch that hears of it. The program stops until it has the new one.",
        ),
        verb: i18n.t("End it and make another"),
      };
    case "stop":
      return {
        title: i18n.t("Stop {name}", { name }),
        about: i18n.t("It is refused everywhere within seconds. You can let it work again."),
        verb: i18n.t("Stop it"),
      };
    case "begin":
      return {
        title: i18n.t("Let {name} work again", { name }),
        about: i18n.t("It works with the token that it has, for 90 days from now on."),
        verb: i18n.t("Let it work"),
      };
    case "drop":
      return {
        title: i18n.t("Remove {name}", { name }),
        about: i18n.t("Its token never works again. What it has done stays on record."),
        verb: i18n.t("Remove it"),
      };
  }
}
