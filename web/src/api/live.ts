import type { Query } from "@tanstack/react-query";
import { callEvents } from "./calls";
import { gapDetector, listenForChanges, ownEdits, type StreamEvent } from "./changes";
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
// the entities that the query depends on besides the one in its key, or is a function that decides from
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
  return Array.isArray(dependencies) ? dependencies.includes(entity) : dependencies(entity, state.data);
}

// bench/workday_tab.go has the same values.
const refreshDelayMs = 250;
const busyWindowMs = 10_000;

const msSince = (time: number) => Math.abs(Date.now() - time);

// isTooRecent delays the refetch of a costly query until its data is meta.minAgeMs old.
const isTooRecent = (q: Query) => msSince(q.state.dataUpdatedAt) < Number(q.meta?.minAgeMs ?? 0);

// createRefresher returns an event handler that refetches the queries affected by a change, at most once
// every 250 ms. A query in flight completes first and is then refetched: its response may predate the
// change, and canceling it would let frequent changes starve a slow query.
//
// If every page followed every colleague's edit, a node's load would grow with the square of its users. A displayed
// query is therefore refetched only when it is 250 ms old for each refresh with changes in the last 10 s. This does not
// apply after the user's own edit, or to the changed record itself.
export function createRefresher(signal: AbortSignal): (streamEvent: StreamEvent) => void {
  const changedIdsByEntity = new Map<string, Set<string>>();
  let missed = false;
  let delayedQueries = new Set<Query>();
  let busyTimes: number[] = [];
  let seenEdits = ownEdits.count;
  const urgent = new WeakSet<Query>();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const scheduleRefresh = () => {
    timer ??= setTimeout(refresh, refreshDelayMs);
  };
  const isStale = (q: Query) =>
    missed || delayedQueries.has(q) || [...changedIdsByEntity].some(([entity, ids]) => dependsOn(q, entity, ids));
  const showsChangedRecord = ({ queryKey: [kind, entity, id] }: Query) =>
    kind === "item" && changedIdsByEntity.get(entity as string)?.has(id as string);
  const isThrottled = (q: Query) =>
    q.isActive() && !urgent.has(q) && msSince(q.state.dataUpdatedAt) < busyTimes.length * refreshDelayMs;
  const mustWait = (q: Query) => q.state.fetchStatus !== "idle" || isTooRecent(q) || isThrottled(q);
  const refresh = () => {
    busyTimes = busyTimes.filter((time) => msSince(time) < busyWindowMs);
    for (const q of queryClient.getQueryCache().getAll())
      if (missed || seenEdits !== ownEdits.count || showsChangedRecord(q)) urgent.add(q);
    seenEdits = ownEdits.count;
    const staleQueries = new Set(queryClient.getQueryCache().findAll({ predicate: isStale }));
    delayedQueries = new Set([...staleQueries].filter(mustWait));
    for (const q of staleQueries) if (!delayedQueries.has(q)) urgent.delete(q);
    queryClient.invalidateQueries({ predicate: (q) => staleQueries.has(q) && !delayedQueries.has(q) });
    if (changedIdsByEntity.size > 0) busyTimes.push(Date.now());
    changedIdsByEntity.clear();
    missed = false;
    timer = undefined;
    if (delayedQueries.size > 0) scheduleRefresh();
  };
  signal.addEventListener("abort", () => clearTimeout(timer));
  return function handle(streamEvent) {
    recordContact();
    if (streamEvent === "heartbeat") return;
    if (streamEvent === "missed") missed = true;
    else if ("call" in streamEvent)
      return void callEvents.dispatchEvent(new CustomEvent("call", { detail: streamEvent.call }));
    else if ("since" in streamEvent) return gapDetector.watch(streamEvent.since, () => handle("missed"));
    else
      changedIdsByEntity.set(
        streamEvent.entity,
        (changedIdsByEntity.get(streamEvent.entity) ?? new Set<string>()).add(streamEvent.id),
      );
    scheduleRefresh();
  };
}
