import type { Query } from "@tanstack/react-query";
import { gap, listen, type News } from "./changes";
import { queries } from "./hooks";

const url = "/api/v1/changes";
const name = "tradepost.changes"; // of the lock that the listening tab holds, and of its channel to the others

// live keeps what is shown up to date, and returns how to stop. One tab listens to the node for all: a browser
// has six connections to a node, and with a stream for each tab the sixth would stop them all.
export function live(): () => void {
  const stopped = new AbortController();
  const { signal } = stopped;
  const show = refresher(signal);
  const tabs = new BroadcastChannel(name);
  tabs.onmessage = (event: MessageEvent<News>) => show(event.data);
  const spread = (news: News) => {
    show(news);
    tabs.postMessage(news);
  };
  const lead = async () => {
    await navigator.locks.request(name, { ifAvailable: true }, (first) => first && listen(url, signal, spread));
    await navigator.locks.request(name, { signal }, () => listen(url, signal, spread, true));
  };
  lead().catch((error) => signal.aborted || reportError(error));
  return () => {
    stopped.abort();
    tabs.close();
  };
}

// Shows is a query's meta.shows: the entities that it shows beside that of its key, or how to tell by its data.
type Shows = string[] | ((entity: string, data: unknown) => boolean);

function shows({ queryKey: [kind, of, id], meta, state }: Query, entity: string, ids: Set<unknown>): boolean {
  if (of === entity && (kind === "list" || (kind === "item" && ids.has(id)))) return true;
  if (kind === "schema") return entity === "entity" || entity === "field";
  const also = (meta?.shows ?? []) as Shows;
  return Array.isArray(also) ? also.includes(entity) : also(entity, state.data);
}

// refresher returns how to read again what shows a record or a list of its entity: once a moment, however many
// changes there are. A read that is on its way is finished first: its answer may be older than the change, and
// if it were cancelled, steady changes would starve a slow one.
export function refresher(signal: AbortSignal): (news: News) => void {
  const changed = new Map<string, Set<string>>();
  let missed = false;
  let waiting = new Set<Query>();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const soon = () => {
    timer ??= setTimeout(refresh, 250);
  };
  const stale = (q: Query) => missed || waiting.has(q) || [...changed].some(([entity, ids]) => shows(q, entity, ids));
  const refresh = () => {
    const due = new Set(queries.getQueryCache().findAll({ predicate: stale }));
    waiting = new Set([...due].filter((q) => q.state.fetchStatus !== "idle"));
    queries.invalidateQueries({ predicate: (q) => due.has(q) && !waiting.has(q) });
    changed.clear();
    missed = false;
    timer = undefined;
    if (waiting.size > 0) soon();
  };
  signal.addEventListener("abort", () => clearTimeout(timer));
  return function hear(news) {
    if (news === "missed") missed = true;
    else if ("since" in news) return gap.watch(news.since, () => hear("missed"));
    else changed.set(news.entity, (changed.get(news.entity) ?? new Set<string>()).add(news.id));
    soon();
  };
}
