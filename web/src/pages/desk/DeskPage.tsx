import { i18n } from "@lingui/core";
import { Alert, Badge, NavLink, Skeleton, Text, Title } from "@mantine/core";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { useEffect, useLayoutEffect, useRef, useState } from "react";
import { useEntity } from "../../api/hooks";
import { Countdown } from "../../ui/Countdown";
import { CustomerSummary } from "../../ui/CustomerSummary";
import { choiceLabel } from "../../ui/labels";
import { CaseDetail } from "./CaseDetail";
import { maxCases, type OpenCase, type RecordRef, useCurrentUserRecord, useOpenCases } from "./cases";
import css from "./desk.module.css";

interface DeskSearch {
  queue?: string; // "mine", "free" (unassigned), a queue ID, or undefined for all
  case?: string;
}

const inQueue = (c: OpenCase, queue: string | undefined, me: string | undefined): boolean => {
  if (!queue) return true;
  const owner = (c.owner as RecordRef | undefined)?.id;
  if (queue === "mine") return owner === me;
  if (queue === "free") return !owner || c.status === "new";
  return (c.queue as RecordRef | undefined)?.id === queue;
};

// DeskPage is the help desk. It lists the open cases by due date next to the selected case.
export function DeskPage() {
  const search = useSearch({ strict: false }) as DeskSearch;
  const navigate = useNavigate();
  const list = useOpenCases();
  const me = useCurrentUserRecord();
  const allCases = list.data?.cases ?? [];
  const cases = allCases.filter((c) => inQueue(c, search.queue, me?.id));
  // Remember the selection, so that a new case at the top of the list does not become selected while the
  // user is answering another one.
  const [lastSelectedID, setLastSelectedID] = useState<string>();
  const selectedID = search.case ?? (cases.find((c) => c.id === lastSelectedID) ?? cases[0])?.id;
  if (selectedID !== lastSelectedID) setLastSelectedID(selectedID);
  const selected = allCases.find((c) => c.id === selectedID);
  const updateSearch = (next: DeskSearch) =>
    navigate({ to: "/desk", search: { ...search, ...next } as never, replace: true });
  useEffect(() => {
    document.title = `${i18n.t("Help desk")} · Tradepost`;
  }, []);
  useCaseHotkeys(cases, selectedID, (id) => updateSearch({ case: id }));

  const queues = new Map(allCases.flatMap((c) => (c.queue ? [[(c.queue as RecordRef).id, c.queue as RecordRef]] : [])));
  const queueOptions: [string | undefined, string][] = [
    [undefined, i18n.t("All open cases")],
    ["mine", i18n.t("My cases")],
    ["free", i18n.t("Unassigned")],
    ...[...queues.values()].map((q): [string, string] => [q.id, q.title]),
  ];
  const account = selected?.account as RecordRef | undefined;
  const contact = selected?.contact as RecordRef | undefined;
  return (
    <>
      <Title order={1} mb="sm">
        {i18n.t("Help desk")}
      </Title>
      {list.error && !list.data && <Alert color="red">{list.error.message}</Alert>}
      <div className={css.desk}>
        <nav aria-label={i18n.t("Queues")} className={css.queues}>
          {queueOptions.map(([queue, label]) => (
            <NavLink
              key={label}
              component="button"
              label={label}
              active={search.queue === queue}
              aria-current={search.queue === queue ? "true" : undefined}
              onClick={() => updateSearch({ queue, case: undefined })}
              rightSection={<Text size="sm">{allCases.filter((c) => inQueue(c, queue, me?.id)).length}</Text>}
            />
          ))}
          {(list.data?.count ?? 0) > maxCases && (
            <Text size="xs">{i18n.t("Showing the first {n}.", { n: maxCases })}</Text>
          )}
        </nav>
        {list.data ? (
          <CaseList cases={cases} selectedID={selectedID} onChoose={(id) => updateSearch({ case: id })} />
        ) : (
          <Skeleton height={320} aria-label={i18n.t("Loading")} />
        )}
        <div className={css.detail}>
          {selectedID && <CaseDetail key={selectedID} id={selectedID} me={me} />}
          {(account || contact) && (
            <CustomerSummary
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

// useCaseHotkeys moves between cases with J and K, unless the focus is in an input or a dialog.
function useCaseHotkeys(cases: OpenCase[], selectedID: string | undefined, choose: (id: string) => void) {
  const latestArgs = useRef({ cases, chosen: selectedID, choose });
  latestArgs.current = { cases, chosen: selectedID, choose };
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      const offset = { j: 1, k: -1 }[event.key];
      const typing = event.target instanceof Element && event.target.closest("input, textarea, select, [role=dialog]");
      if (!offset || typing || event.ctrlKey || event.metaKey || event.altKey) return;
      const { cases, chosen: selectedID, choose } = latestArgs.current;
      const next = cases[cases.findIndex((c) => c.id === selectedID) + offset];
      if (!next) return;
      event.preventDefault();
      choose(next.id);
    };
    window.addEventListener("keydown", onKeyDown);
    return () => window.removeEventListener("keydown", onKeyDown);
  }, []);
}

const priorityColors: Record<string, string> = { urgent: "red", high: "orange" };

function CaseList({
  cases,
  selectedID,
  onChoose,
}: {
  cases: OpenCase[];
  selectedID?: string;
  onChoose: (id: string) => void;
}) {
  const entity = useEntity("case");
  const list = useRef<HTMLUListElement>(null);
  const lastPosition = useRef<{ id?: string; top: number }>({ top: 0 });
  // Keep the selected row in place when cases are inserted above it.
  useLayoutEffect(() => {
    const row = list.current?.querySelector<HTMLElement>("[aria-current]");
    if (!row || !list.current) return;
    if (lastPosition.current.id === selectedID) list.current.scrollTop += row.offsetTop - lastPosition.current.top;
    else row.scrollIntoView({ block: "nearest" });
    lastPosition.current = { id: selectedID, top: row.offsetTop };
  });
  const nextStepLabels = {
    respond: i18n.t("Response"),
    resolve: i18n.t("Resolution"),
    wait: i18n.t("Waiting on customer"),
  };
  const priority = entity?.fields.find((f) => f.name === "priority");
  if (cases.length === 0) return <Text p="md">{i18n.t("No open cases.")}</Text>;
  return (
    <ul ref={list} className={css.cases} aria-label={i18n.t("Cases by due date")}>
      {cases.map((c) => (
        <li key={c.id}>
          <button type="button" aria-current={c.id === selectedID ? "true" : undefined} onClick={() => onChoose(c.id)}>
            <span className={css.subject}>{String(c.subject)}</span>
            <span className={css.due}>
              {c.due ? (
                <>
                  {nextStepLabels[c.nextStep]} <Countdown until={c.due} label={nextStepLabels[c.nextStep]} />
                </>
              ) : (
                c.nextStep === "wait" && nextStepLabels.wait
              )}
            </span>
            <span className={css.meta}>
              {[c.number, (c.account as RecordRef | undefined)?.title].filter(Boolean).join(" · ")}
            </span>
            {String(c.priority) in priorityColors && priority && (
              <Badge size="sm" tt="none" variant="light" color={priorityColors[String(c.priority)]}>
                {choiceLabel(priority, String(c.priority))}
              </Badge>
            )}
          </button>
        </li>
      ))}
    </ul>
  );
}
