import { i18n } from "@lingui/core";
import { Button } from "@mantine/core";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { useEffect, useLayoutEffect, useRef, useState } from "react";
import { useEntity, useItem } from "../../api/hooks";
import type { RecordRef } from "../../api/types";
import { CustomerSummary } from "../../ui/CustomerSummary";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { translateErased } from "../../ui/erased";
import { NewButton } from "../../ui/form/NewButton";
import { Icon } from "../../ui/Icon";
import { EmptyState, PageHeader, RowsSkeleton, Tab, TabBar } from "../../ui/Panel";
import { ChoiceTag } from "../../ui/Tag";
import { QuickSearch } from "../list/QuickSearch";
import { CaseDetail } from "./CaseDetail";
import { casesPerPage, isOpenCase, type OpenCase, useCaseSearch, useOpenCases, useTabCounts } from "./cases";
import { Deadline } from "./Deadline";
import css from "./desk.module.css";

interface DeskSearch {
  queue?: string; // "mine", "free" (unassigned), a queue ID, or undefined for all
  case?: string;
  q?: string; // searches all cases instead of listing a queue
}

// DeskPage is the help desk. It lists the open cases by due date next to the selected case.
export function DeskPage() {
  const search = useSearch({ from: "/desk" });
  const navigate = useNavigate();
  const [limit, setLimit] = useState(casesPerPage);
  const words = search.q?.trim() ?? "";
  const queueCases = useOpenCases(search.queue, limit, words === "");
  const foundCases = useCaseSearch(words, limit);
  const list = words ? foundCases : queueCases;
  const counts = useTabCounts();
  const cases = list.data ?? [];
  // Remember the selection, so that a new case at the top of the list does not become selected while the
  // user is answering another one.
  const [lastSelectedID, setLastSelectedID] = useState<string>();
  const selectedID = search.case ?? (cases.find((c) => c.id === lastSelectedID) ?? cases[0])?.id;
  if (selectedID !== lastSelectedID) setLastSelectedID(selectedID);
  const selected = useItem("case", selectedID ?? "").data;
  const updateSearch = (next: DeskSearch) => navigate({ to: "/desk", search: { ...search, ...next }, replace: true });
  const showCases = (next: DeskSearch) => {
    setLimit(casesPerPage);
    updateSearch({ ...next, case: undefined });
  };
  useEffect(() => {
    document.title = `${i18n.t("Help desk")} · Tradepost`;
  }, []);
  useCaseHotkeys(cases, selectedID, (id) => updateSearch({ case: id }));

  const tabs: [queue: string | undefined, label: string, count: number | undefined][] = [
    [undefined, i18n.t("All open cases"), counts.all],
    ["mine", i18n.t("My cases"), counts.mine],
    ["free", i18n.t("Unassigned"), counts.free],
    ...counts.queues.map((q): [string, string, number] => [q.id, q.title, q.count]),
  ];
  const total = (words ? undefined : tabs.find(([queue]) => queue === search.queue)?.[2]) ?? Infinity;
  const showMore = cases.length === limit && limit < total ? () => setLimit(limit + casesPerPage) : undefined;
  const error = (list.data ? null : list.error) ?? counts.error;
  const account = selected?.account as RecordRef | undefined;
  const contact = selected?.contact as RecordRef | undefined;
  const customer = account ?? contact;
  return (
    <div className={css.page}>
      <PageHeader
        title={i18n.t("Help desk")}
        actions={
          <>
            <QuickSearch
              label={i18n.t("Search all cases")}
              text={search.q ?? ""}
              onChange={(q) => showCases({ q: q || undefined })}
            />
            <NewButton entity="case" />
          </>
        }
      />
      <TabBar label={i18n.t("Queues")}>
        {tabs.map(([queue, label, count]) => (
          <Tab
            key={queue ?? ""}
            active={!words && search.queue === queue}
            count={count}
            onClick={() => showCases({ queue, q: undefined })}
          >
            {label}
          </Tab>
        ))}
      </TabBar>
      {error && <ErrorAlert error={error} />}
      <div className={css.desk} data-chosen={search.case ? true : undefined}>
        <div className={css.list}>
          {list.data ? (
            <CaseList
              cases={cases}
              isSearch={words !== ""}
              selectedID={selectedID}
              onChoose={(id) => updateSearch({ case: id })}
              onShowMore={showMore}
            />
          ) : (
            <RowsSkeleton rows={8} />
          )}
        </div>
        <Button
          className={css.back}
          variant="subtle"
          size="compact-sm"
          leftSection={<Icon name="left" />}
          onClick={() => updateSearch({ case: undefined })}
        >
          {i18n.t("Back to the list")}
        </Button>
        {selectedID && <CaseDetail key={selectedID} id={selectedID} />}
        <div className={css.customer}>
          {customer && (
            <CustomerSummary
              key={customer.id}
              entity={account ? "account" : "contact"}
              {...customer}
              contactID={contact?.id}
              exceptID={selectedID}
            />
          )}
        </div>
      </div>
    </div>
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

function CaseList({
  cases,
  isSearch,
  selectedID,
  onChoose,
  onShowMore,
}: {
  cases: OpenCase[];
  isSearch: boolean;
  selectedID?: string;
  onChoose: (id: string) => void;
  onShowMore?: () => void; // undefined if all cases are shown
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
  const priority = entity?.fields.find((f) => f.name === "priority");
  const status = entity?.fields.find((f) => f.name === "status");
  if (cases.length === 0 && isSearch)
    return (
      <EmptyState icon="search" title={i18n.t("No results")} hint={i18n.t("Search by number, subject, or customer.")} />
    );
  if (cases.length === 0)
    return (
      <EmptyState
        icon="inbox"
        title={i18n.t("No open cases.")}
        hint={i18n.t("Choose another queue, or create a case.")}
      />
    );
  return (
    <ul ref={list} className={css.cases} aria-label={isSearch ? i18n.t("Search results") : i18n.t("Cases by due date")}>
      {cases.map((c) => (
        <li key={c.id}>
          <button type="button" aria-current={c.id === selectedID ? "true" : undefined} onClick={() => onChoose(c.id)}>
            <span className={css.subject}>{translateErased(String(c.subject))}</span>
            {["urgent", "high"].includes(String(c.priority)) && priority && (
              <ChoiceTag field={priority} value={String(c.priority)} />
            )}
            <span className={css.meta}>
              {[(isSearch || !c.account) && c.number, (c.account as RecordRef | undefined)?.title]
                .filter(Boolean)
                .join(" · ")}
            </span>
            <span className={css.meta}>
              {!isOpenCase(c) ? (
                status && <ChoiceTag field={status} value={String(c.status)} />
              ) : c.due ? (
                <Deadline supportCase={c} />
              ) : (
                c.nextStep === "wait" && i18n.t("Waiting on customer")
              )}
            </span>
          </button>
        </li>
      ))}
      {onShowMore && (
        <li>
          <button type="button" onClick={onShowMore}>
            <span className={css.subject}>{i18n.t("Show more")}</span>
          </button>
        </li>
      )}
    </ul>
  );
}
