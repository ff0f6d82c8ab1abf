import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Group, NavLink, Paper, Skeleton, Text, TextInput, Title } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useRouterState } from "@tanstack/react-router";
import { useEffect, useState } from "react";
import { get } from "../../api/client";
import { useItem } from "../../api/hooks";
import { Brief } from "../../ui/Brief";
import { type Caller, CallNote } from "./CallNote";
import css from "./call.module.css";
import { numberIn } from "./number";

const rank = (caller: Caller) => ["contact", "account", "lead"].indexOf(caller.entity);

const useCallers = (number: string) =>
  useQuery({
    queryKey: ["list", "contact", "calls", number],
    queryFn: async ({ signal }) => {
      const found = await get("search", { q: number, entity: "contact,account,lead", limit: 10 }, signal);
      return found.items.sort((a, b) => rank(a) - rank(b));
    },
    enabled: number.replace(/\D/g, "").length > 2,
  });

// CallPage shows who calls, by any spelling of the number. Telephone programs open it: /app/call?number=…
export function CallPage() {
  const number = numberIn(useRouterState({ select: (s) => s.location.searchStr }));
  return <Call key={number} number={number} />;
}

function Call({ number }: { number: string }) {
  const navigate = useNavigate();
  const callers = useCallers(number);
  const [typed, setTyped] = useState(number);
  const [chosen, setChosen] = useState<string>();
  const all = callers.data ?? [];
  const caller = all.find((c) => c.id === chosen) ?? all[0];
  useEffect(() => {
    document.title = `${caller?.title ?? (number || i18n.t("Call"))} · Tradepost`;
  }, [caller?.title, number]);
  return (
    <>
      <Group justify="space-between" mb="md" align="end">
        <Title order={1}>{caller ? caller.title : number ? i18n.t("Unknown caller") : i18n.t("Call")}</Title>
        <form
          onSubmit={(e) => {
            e.preventDefault();
            navigate({ href: `/call?number=${encodeURIComponent(typed.trim())}` });
          }}
        >
          <Group gap="xs">
            <TextInput
              type="tel"
              aria-label={i18n.t("Telephone number")}
              placeholder={i18n.t("Telephone number")}
              autoFocus={!number}
              value={typed}
              onChange={(e) => setTyped(e.currentTarget.value)}
            />
            <Button type="submit" variant="default">
              {i18n.t("Who is it?")}
            </Button>
          </Group>
        </form>
      </Group>
      {!number && <Text c="dimmed">{i18n.t("Type the number of the caller to see who it is.")}</Text>}
      {callers.error && <Alert color="red">{callers.error.message}</Alert>}
      {number && callers.isPending && <Skeleton height={320} aria-label={i18n.t("Loading")} />}
      {all.length > 1 && (
        <Paper withBorder p="xs" mb="md" component="nav" aria-label={i18n.t("Several have this number")}>
          {all.map((c) => (
            <NavLink
              key={c.id}
              component="button"
              label={c.title}
              active={c === caller}
              aria-current={c === caller ? "true" : undefined}
              onClick={() => setChosen(c.id)}
            />
          ))}
        </Paper>
      )}
      {callers.data && (
        <div className={css.call}>
          <CallNote key={caller?.id} number={number} caller={caller} />
          {caller ? <Who caller={caller} /> : <Stranger number={number} />}
        </div>
      )}
    </>
  );
}

// Who is the customer that the caller belongs to.
function Who({ caller }: { caller: Caller }) {
  const contact = useItem("contact", caller.entity === "contact" ? caller.id : "");
  if (caller.entity === "lead") {
    return (
      <Paper withBorder p="md">
        <Anchor component={Link} to="/$entity/$id" params={{ entity: "lead", id: caller.id } as never}>
          {caller.title}
        </Anchor>
      </Paper>
    );
  }
  if (caller.entity === "account") return <Brief entity="account" id={caller.id} title={caller.title} />;
  if (contact.isPending) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  const account = contact.data?.account as { id: string; title: string } | undefined;
  return account ? (
    <Brief entity="account" id={account.id} title={account.title} />
  ) : (
    <Brief entity="contact" id={caller.id} title={caller.title} />
  );
}

function Stranger({ number }: { number: string }) {
  const make = (entity: string, label: string) => (
    <Button
      key={entity}
      variant="default"
      component={Link}
      to="/$entity/new"
      params={{ entity } as never}
      search={{ phone: number } as never}
    >
      {label}
    </Button>
  );
  return (
    <Paper withBorder p="md">
      <Text mb="sm">{i18n.t("Nobody here has the number {number}.", { number })}</Text>
      <Group gap="sm">
        {make("contact", i18n.t("New contact"))}
        {make("lead", i18n.t("New lead"))}
      </Group>
    </Paper>
  );
}
