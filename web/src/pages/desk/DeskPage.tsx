import { i18n } from "@lingui/core";
import { Alert, Badge, NavLink, Skeleton, Text, Title } from "@mantine/core";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { useEffect, useLayoutEffect, useRef, useState } from "react";
import { useEntity } from "../../api/hooks";
import { Brief } from "../../ui/Brief";
import { Countdown } from "../../ui/Countdown";
import { choiceOf } from "../../ui/labels";
import { CaseAtHand } from "./CaseAtHand";
import { mostCases, type Named, type Open, useCases, useMe } from "./cases";
import css from "./desk.module.css";

interface Look {
  queue?: string; // "mine", "free", the id of a queue, or none for all
  case?: string;
}

const within = (c: Open, queue: string | undefined, me: string | undefined): boolean => {
  if (!queue) return true;
  const owner = (c.owner as Named | undefined)?.id;
  if (queue === "mine") return owner === me;
  if (queue === "free") return !owner || c.status === "new";
  return (c.queue as Named | undefined)?.id === queue;
};

// DeskPage is where cases are worked off, the one that is due first at the top.
export function DeskPage() {
  const look = useSearch({ strict: false }) as Look;
  const navigate = useNavigate();
  const list = useCases();
  const me = useMe();
  const all = list.data?.cases ?? [];
  const cases = all.filter((c) => within(c, look.queue, me?.id));
  // A case that comes in above does not take the place of the one that is being answered.
  const [shown, setShown] = useState<string>();
  const chosen = look.case ?? (cases.find((c) => c.id === shown) ?? cases[0])?.id;
  if (chosen !== shown) setShown(chosen);
  const here = all.find((c) => c.id === chosen);
  const go = (next: Look) => navigate({ to: "/desk", search: { ...look, ...next } as never, replace: true });
  useEffect(() => {
    document.title = `${i18n.t("Service desk")} · Tradepost`;
  }, []);
  useSteps(cases, chosen, (id) => go({ case: id }));

  const queues = new Map(all.flatMap((c) => (c.queue ? [[(c.queue as Named).id, c.queue as Named]] : [])));
  const places: [string | undefined, string][] = [
    [undefined, i18n.t("All open")],
    ["mine", i18n.t("Mine")],
    ["free", i18n.t("Nobody’s yet")],
    ...[...queues.values()].map((q): [string, string] => [q.id, q.title]),
  ];
  const account = here?.account as Named | undefined;
  const contact = here?.contact as Named | undefined;
  return (
    <>
      <Title order={1} mb="sm">
        {i18n.t("Service desk")}
      </Title>
      {list.error && !list.data && <Alert color="red">{list.error.message}</Alert>}
      <div className={css.desk}>
        <nav aria-label={i18n.t("Queues")} className={css.queues}>
          {places.map(([queue, label]) => (
            <NavLink
              key={label}
              component="button"
              label={label}
              active={look.queue === queue}
              aria-current={look.queue === queue ? "true" : undefined}
              onClick={() => go({ queue, case: undefined })}
              rightSection={<Text size="sm">{all.filter((c) => within(c, queue, me?.id)).length}</Text>}
            />
          ))}
          {(list.data?.count ?? 0) > mostCases && (
            <Text size="xs">{i18n.t("These are the first {n}.", { n: mostCases })}</Text>
          )}
        </nav>
        {list.data ? (
          <Cases cases={cases} chosen={chosen} onChoose={(id) => go({ case: id })} />
        ) : (
          <Skeleton height={320} aria-label={i18n.t("Loading")} />
        )}
        <div className={css.hand}>
          {chosen && <CaseAtHand key={chosen} id={chosen} me={me} />}
          {(account || contact) && (
            <Brief
              key={account?.id ?? contact?.id}
              entity={account ? "account" : "contact"}
              id={(account ?? contact)?.id ?? ""}
              title={(account ?? contact)?.title ?? ""}
            />
          )}
        </div>
      </div>
    </>
  );
}

// useSteps leads from case to case by the keys j and k, where nobody types.
function useSteps(cases: Open[], chosen: string | undefined, choose: (id: string) => void) {
  const latest = useRef({ cases, chosen, choose });
  latest.current = { cases, chosen, choose };
  useEffect(() => {
    const press = (event: KeyboardEvent) => {
      const by = { j: 1, k: -1 }[event.key];
      const typing = event.target instanceof Element && event.target.closest("input, textarea, select, [role=dialog]");
      if (!by || typing || event.ctrlKey || event.metaKey || event.altKey) return;
      const { cases, chosen, choose } = latest.current;
      const next = cases[cases.findIndex((c) => c.id === chosen) + by];
      if (!next) return;
      event.preventDefault();
      choose(next.id);
    };
    window.addEventListener("keydown", press);
    return () => window.removeEventListener("keydown", press);
  }, []);
}

const colors: Record<string, string> = { urgent: "red", high: "orange" };

function Cases({ cases, chosen, onChoose }: { cases: Open[]; chosen?: string; onChoose: (id: string) => void }) {
  const entity = useEntity("case");
  const list = useRef<HTMLUListElement>(null);
  const stood = useRef<{ id?: string; at: number }>({ at: 0 });
  // What comes in above the case at hand does not push it away.
  useLayoutEffect(() => {
    const row = list.current?.querySelector<HTMLElement>("[aria-current]");
    if (!row || !list.current) return;
    if (stood.current.id === chosen) list.current.scrollTop += row.offsetTop - stood.current.at;
    else row.scrollIntoView({ block: "nearest" });
    stood.current = { id: chosen, at: row.offsetTop };
  });
  const words = { answer: i18n.t("Answer"), solve: i18n.t("Solve"), wait: i18n.t("Waits for the customer") };
  const priority = entity?.fields.find((f) => f.name === "priority");
  if (cases.length === 0) return <Text p="md">{i18n.t("Nothing is open here.")}</Text>;
  return (
    <ul ref={list} className={css.cases} aria-label={i18n.t("Cases, the first due first")}>
      {cases.map((c) => (
        <li key={c.id}>
          <button type="button" aria-current={c.id === chosen ? "true" : undefined} onClick={() => onChoose(c.id)}>
            <span className={css.subject}>{String(c.subject)}</span>
            <span className={css.due}>
              {c.due ? (
                <>
                  {words[c.owes]} <Countdown until={c.due} what={words[c.owes]} />
                </>
              ) : (
                c.owes === "wait" && words.wait
              )}
            </span>
            <span className={css.who}>
              {[c.number, (c.account as Named | undefined)?.title].filter(Boolean).join(" · ")}
            </span>
            {String(c.priority) in colors && priority && (
              <Badge size="sm" tt="none" variant="light" color={colors[String(c.priority)]}>
                {choiceOf(priority, String(c.priority))}
              </Badge>
            )}
          </button>
        </li>
      ))}
    </ul>
  );
}
