import { i18n } from "@lingui/core";
import { Box, Button, Group, NavLink, Paper, Skeleton, Text, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useNavigate, useRouterState } from "@tanstack/react-router";
import { useEffect, useState } from "react";
import { api } from "../../api/client";
import { useItem } from "../../api/hooks";
import type { RecordRef } from "../../api/types";
import { CustomerSummary } from "../../ui/CustomerSummary";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { AnchorLink, ButtonLink } from "../../ui/links";
import { PageHeader } from "../../ui/Panel";
import { RecordChip } from "../../ui/RecordChip";
import { type Caller, CallNote } from "./CallNote";
import css from "./call.module.css";
import { parsePhoneNumber } from "./number";

const entityRank = (caller: Caller) => ["contact", "account", "lead"].indexOf(caller.entity);

const useCallers = (number: string) =>
  useQuery({
    queryKey: ["list", "contact", "calls", number],
    queryFn: async ({ signal }) => {
      const results = await api.get("/search", {
        query: { q: number, entity: "contact,account,lead", limit: 10 },
        signal,
      });
      return results.items.sort((a, b) => entityRank(a) - entityRank(b));
    },
    enabled: number.replace(/\D/g, "").length > 2,
  });

// CallPage looks up a caller by phone number, in any format. Softphones open it as /app/call?number=…
// A call that a phone line reported also has the ID of its activity.
export function CallPage() {
  const search = useRouterState({ select: (s) => s.location.searchStr });
  const [number, activity] = [parsePhoneNumber(search), new URLSearchParams(search).get("activity") ?? ""];
  return <Call key={activity || number} number={number} activity={activity} />;
}

function Call({ number, activity }: { number: string; activity: string }) {
  const navigate = useNavigate();
  const callers = useCallers(number);
  const [input, setInput] = useState(number);
  const [selectedID, setSelectedID] = useState<string>();
  const matches = callers.data ?? [];
  const { data: reported, isLoading, error } = useItem("activity", activity);
  const linked = matches.find((c) => (reported?.[c.entity] as RecordRef | undefined)?.id === c.id);
  // The notes of a reported call must not go to a guess among several people.
  const fallback = activity && matches.length > 1 ? undefined : matches[0];
  const caller = matches.find((c) => c.id === selectedID) ?? linked ?? fallback;
  const withoutCaller = matches.length > 0 ? i18n.t("Select the caller") : i18n.t("Unknown caller");
  const withoutNumber = activity ? i18n.t("Number withheld") : i18n.t("Call");
  useEffect(() => {
    document.title = `${caller?.title ?? (number || i18n.t("Call"))} · Tradepost`;
  }, [caller?.title, number]);
  return (
    <>
      <Box mb="md">
        <PageHeader
          title={caller ? caller.title : number ? (callers.isLoading ? number : withoutCaller) : withoutNumber}
          actions={
            <form
              onSubmit={(e) => {
                e.preventDefault();
                navigate({
                  href: `/call?number=${encodeURIComponent(input.trim())}${activity && `&activity=${activity}`}`,
                });
              }}
            >
              <Group gap="xs">
                <TextInput
                  type="tel"
                  aria-label={i18n.t("Phone number")}
                  placeholder={i18n.t("Phone number")}
                  autoFocus={!number}
                  value={input}
                  onChange={(e) => setInput(e.currentTarget.value)}
                />
                <Button type="submit" variant="default">
                  {i18n.t("Look up")}
                </Button>
              </Group>
            </form>
          }
        />
      </Box>
      {!number && <Text c="dimmed">{i18n.t("Enter a phone number to look up the caller.")}</Text>}
      <ErrorAlert error={callers.error} />
      {number && callers.isPending && <Skeleton height={320} aria-label={i18n.t("Loading")} />}
      {matches.length > 1 && (
        <Paper withBorder p="xs" mb="md" component="nav" aria-label={i18n.t("Records with this number")}>
          {matches.map((c) => (
            <NavLink
              key={c.id}
              component="button"
              label={c.title}
              active={c === caller}
              aria-current={c === caller ? "true" : undefined}
              onClick={() => setSelectedID(c.id)}
            />
          ))}
        </Paper>
      )}
      <ErrorAlert error={error} />
      {Boolean(reported?.case) && (
        <Box mb="md">
          <RecordChip {...(reported?.case as RecordRef)} entity="case" />
        </Box>
      )}
      {(callers.data || (reported && !number)) && !isLoading && (
        <div className={css.call}>
          <CallNote key={caller?.id} number={number} caller={caller} reported={reported} />
          {caller ? (
            <CallerSummary caller={caller} />
          ) : (
            number && matches.length === 0 && <UnknownCaller number={number} />
          )}
        </div>
      )}
    </>
  );
}

// CallerSummary shows the caller's account, or the contact or lead itself if there is no account.
function CallerSummary({ caller }: { caller: Caller }) {
  const contact = useItem("contact", caller.entity === "contact" ? caller.id : "");
  if (caller.entity === "lead") {
    return (
      <Paper withBorder p="md">
        <AnchorLink to="/$entity/$id" params={{ entity: "lead", id: caller.id }}>
          {caller.title}
        </AnchorLink>
      </Paper>
    );
  }
  if (caller.entity === "account") return <CustomerSummary entity="account" id={caller.id} title={caller.title} />;
  if (contact.isPending) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  const account = contact.data?.account as { id: string; title: string } | undefined;
  return account ? (
    <CustomerSummary entity="account" id={account.id} title={account.title} />
  ) : (
    <CustomerSummary entity="contact" id={caller.id} title={caller.title} />
  );
}

function UnknownCaller({ number }: { number: string }) {
  const createButton = (entity: string, label: string) => (
    <ButtonLink key={entity} variant="default" to="/$entity/new" params={{ entity }} search={{ phone: number }}>
      {label}
    </ButtonLink>
  );
  return (
    <Paper withBorder p="md">
      <Text mb="sm">{i18n.t("No records match {number}.", { number })}</Text>
      <Group gap="sm">
        {createButton("contact", i18n.t("New contact"))}
        {createButton("lead", i18n.t("New lead"))}
      </Group>
    </Paper>
  );
}
