import type { Query } from "@tanstack/react-query";
import { callEvents } from "./calls";
import {
  busy,
  busyMs,
  clock,
  gapDetector,
  listenForChanges,
  msSince,
  refreshDelayMs,
  type StreamEvent,
} from "./changes";
import { queryClient } from "./hooks";
import { recordContact } from "./idleTimeout";
import type { Schema } from "./types";

const streamUrl = "/api/v1/changes";
const channelName = "tradepost.changes"; // name of the broadcast channel, and of the lock that the listening tab holds

// startLiveUpdates keeps displayed data up to date and returns a function that stops it. One tab listens
// on behalf of all tabs: browsers allow six connections per host, so with one stream per tab the sixth tab
// would block all requests.
export function startLiveUpdates(): () => void {
  const controller = new AbortController();
  const { signal } = controller;
  const onEvent = createRefresher(signal);
  const channel = new BroadcastChannel(channelName);
  channel.onmessage = (event: MessageEvent<StreamEvent>) => onEvent(event.data);
  const broadcast = (streamEvent: StreamEvent) => {
    onEvent(streamEvent);
    channel.postMessage(streamEvent);
  };
  const listenWhileHoldingLock = async () => {
    await navigator.locks.request(
      channelName,
      { ifAvailable: true },
      (lock) => lock && listenForChanges(streamUrl, signal, broadcast),
    );
    await navigator.locks.request(channelName, { signal }, () => listenForChanges(streamUrl, signal, broadcast, true));
  };
  listenWhileHoldingLock().catch((error) => signal.aborted || reportError(error));
  // On a slow link, the stream itself can wait behind the page's scripts. Cached and failed requests have no size.
  const downloads = new PerformanceObserver((list) => {
    if (list.getEntries().some((entry) => (entry as PerformanceResourceTiming).transferSize)) recordContact();
  });
  downloads.observe({ type: "resource" });
  return () => {
    downloads.disconnect();
    controller.abort();
    channel.close();
  };
}

// Dependencies is the type of a query's meta.dependsOn, which says when to refetch the query. It either lists
// the entities and record IDs that the query depends on besides those in its key, or is a function that decides from
// the changed entity and the query's data.
type Dependencies = string[] | ((entity: string, data: unknown) => boolean);

const isSetting = (entity: string) =>
  queryClient.getQueryData<Schema>(["schema"])?.entities.some((e) => e.name === entity && e.option_source) === true;

function dependsOn(
  { queryKey: [kind, queryEntity, id], meta, state }: Query,
  entity: string,
  ids: Set<unknown>,
): boolean {
  if (queryEntity === entity && (kind === "list" || (kind === "item" && ids.has(id)))) return true;
  if (kind === "schema") return entity === "entity" || entity === "field" || isSetting(entity);
  if ((kind === "list" || kind === "item") && isSetting(entity)) return true; // records show its name
  const dependencies = (meta?.dependsOn ?? []) as Dependencies;
  return Array.isArray(dependencies)
    ? dependencies.some((d) => d === entity || ids.has(d))
    : dependencies(entity, state.data);
}

// A QueryHistory holds values of clock.now.
interface QueryHistory {
  sent: number; // the start of the latest fetch
  read: number; // the start of the fetch that returned the data
  changed: number; // the latest change that affects the query, until the query is invalidated
  urgent: number; // the latest change that must show without delay
}

// createRefresher returns an event handler that refetches the queries affected by a change, at most once
// every 250 ms. A query in flight completes first and is then refetched: its response may predate the
// change, and canceling it would let frequent changes starve a slow query. A query that was sent after the change
// arrived, as by a save or a new page, already reflects it.
//
// If every page followed every colleague's edit, a node's load would grow with the square of its users. A displayed
// query is therefore refetched only when it is as old as busyMs says. This does not
// apply to data from before the user's own edit, or to the changed record itself.
export function createRefresher(signal: AbortSignal): (streamEvent: StreamEvent) => void {
  const cache = queryClient.getQueryCache();
  const changes = new Map<string, { ids: Set<unknown>; at: number }>(); // by entity, since the last refresh
  const history = new WeakMap<Query, QueryHistory>();
  let missedAt = 0;
  busy.times = [];
  let timer: ReturnType<typeof setTimeout> | undefined;
  const historyOf = (q: Query) => {
    if (!history.has(q)) history.set(q, { sent: 0, read: 0, changed: 0, urgent: 0 });
    return history.get(q) as QueryHistory;
  };
  const unsubscribe = cache.subscribe((event) => {
    if (event.type !== "updated") return;
    const { action, query } = event;
    const h = historyOf(query);
    if (action.type === "fetch") h.sent = action.meta?.fetchMore ? h.read : ++clock.now;
    if (action.type === "success" && !action.manual) h.read = h.sent;
  });
  const scheduleRefresh = () => {
    timer ??= setTimeout(refresh, refreshDelayMs);
  };
  const isDue = (q: Query) => {
    const h = historyOf(q);
    if (missedAt) h.changed = h.urgent = missedAt;
    for (const [entity, { ids, at }] of changes) {
      if (dependsOn(q, entity, ids)) h.changed = Math.max(h.changed, at);
      if (q.queryKey[0] === "item" && ids.has(q.queryKey[2])) h.urgent = Math.max(h.urgent, at);
    }
    if (h.changed <= h.read) return false;
    const isThrottled = q.isActive() && h.read >= Math.max(h.urgent, clock.ownEdit);
    // A costly query sets meta.minAgeMs.
    const minAgeMs = Math.max(Number(q.meta?.minAgeMs ?? 0), isThrottled ? busyMs() : 0);
    const mustWait = q.state.fetchStatus !== "idle" || msSince(q.state.dataUpdatedAt) < minAgeMs;
    if (mustWait) scheduleRefresh();
    else h.changed = 0;
    return !mustWait;
  };
  const refresh = () => {
    timer = undefined;
    const due = cache.getAll().filter(isDue);
    queryClient.invalidateQueries({ predicate: (q) => due.includes(q) });
    const records = [...changes.values()].reduce((n, { ids }) => n + ids.size, 0);
    for (let n = 0; n < Math.min(records, 32); n += 4) busy.times = [...busy.times.slice(-39), Date.now()];
    changes.clear();
    missedAt = 0;
  };
  signal.addEventListener("abort", () => {
    clearTimeout(timer);
    unsubscribe();
  });
  const watchdog = createWatchdog(signal);
  return function handle(streamEvent) {
    recordContact();
    if (streamEvent === "heartbeat") return watchdog();
    if (streamEvent === "missed") missedAt = ++clock.now;
    else if ("call" in streamEvent)
      return void callEvents.dispatchEvent(new CustomEvent("call", { detail: streamEvent.call }));
    else if ("since" in streamEvent) return gapDetector.watch(streamEvent.since, () => handle("missed"));
    else {
      const { entity, id, rev } = streamEvent;
      changes.set(entity, { ids: (changes.get(entity)?.ids ?? new Set()).add(id), at: ++clock.now });
      watchdog(!rev);
    }
    scheduleRefresh();
  };
}

const watchdogMs = 5_500; // a little more than the time between heartbeats

// createWatchdog refetches the node's status when the stream is silent, or when edits are saved but none is committed.
// This lets useStatus poll a healthy node rarely. Call the result for each heartbeat, and for each change with whether
// it is pending.
function createWatchdog(signal: AbortSignal) {
  let timer: ReturnType<typeof setTimeout>;
  let awaitsCommit = false;
  const reset = (isPending = awaitsCommit) => {
    if (isPending && awaitsCommit) return;
    awaitsCommit = isPending;
    clearTimeout(timer);
    timer = setTimeout(() => {
      if (signal.aborted) return;
      queryClient.invalidateQueries({ queryKey: ["status"] }, { cancelRefetch: false });
      reset(false);
    }, watchdogMs);
  };
  reset();
  return reset;
}
