import type { Call } from "./calls";

// A StreamEvent is an event of the change stream: a changed record, a call, the session token at which the stream
// starts, a heartbeat, or "missed", which means that anything may have changed.
export type StreamEvent =
  | { entity: string; id: string; rev?: number }
  | { since: string }
  | { call: Call }
  | "heartbeat"
  | "missed";

// listenForChanges passes the events of the stream at url to onEvent until signal aborts, and reconnects
// after errors, including a refusal because the user has too many streams. Set isTakeover when replacing
// another tab's listener. The first event is then "missed", because changes may have happened while no tab was
// listening.
export async function listenForChanges(
  url: string,
  signal: AbortSignal,
  onEvent: (event: StreamEvent) => void,
  isTakeover = false,
): Promise<void> {
  const startedAt = performance.now();
  const calls = new Set<string>();
  let query = "";
  for (let missed = isTakeover; !signal.aborted; missed = true) {
    const source = new EventSource(url + query);
    source.addEventListener("ready", (event) => onEvent(missed ? "missed" : { since: event.lastEventId }));
    source.addEventListener("change", (event) => onEvent(JSON.parse(event.data)));
    source.addEventListener("heartbeat", () => onEvent("heartbeat"));
    source.addEventListener("call", (event) => {
      const call: Call = JSON.parse(event.data);
      if (!calls.has(call.activity)) onEvent({ call });
      calls.add(call.activity);
    });
    for (const eventName of ["reload", "ended"]) source.addEventListener(eventName, () => onEvent("missed"));
    await new Promise((resolve) => {
      signal.onabort = resolve;
      source.onerror = () => {
        source.close(); // the browser's own reconnect would resend the stream's first event ID and get "reload" every time
        setTimeout(resolve, 3_000);
      };
    });
    source.close();
    // A phone may have begun to ring while there was no stream.
    query = `?calls_within_ms=${Math.min(Math.floor(performance.now() - startedAt), 120_000)}`;
  }
}

// A GapDetector detects changes that a page has missed because they happened after its first reads but
// before its change stream started. It does so by comparing session tokens.
export class GapDetector {
  private oldestToken?: string;
  private stream?: { since: string; onMissed: () => void };

  // recordResponse records the session token in the headers of a GET response.
  recordResponse(headers: Headers) {
    const token = headers.get("Tradepost-Session-Token");
    if (token && (!this.oldestToken || isOlder(token, this.oldestToken))) this.oldestToken = token;
    this.notifyIfGap();
  }

  // watch calls onMissed once if any response, already received or still in flight, is older than the start
  // of the stream.
  watch(since: string, onMissed: () => void) {
    this.stream = { since, onMissed };
    this.notifyIfGap();
  }

  private notifyIfGap() {
    if (!this.stream || !this.oldestToken || !isOlder(this.oldestToken, this.stream.since)) return;
    this.stream.onMissed();
    this.stream = undefined;
  }
}

// isOlder compares two session tokens of one node, in the format timeline.rev.node.seq.
const isOlder = (a: string, b: string) => a.localeCompare(b, "en", { numeric: true }) < 0;

// clock is a logical clock that orders this tab's fetches, change events and edits. ownEdit is its latest saved edit.
export const clock = { now: 0, ownEdit: 0 };

export const gapDetector = new GapDetector();

export const refreshDelayMs = 250;

export const msSince = (time: number) => Math.abs(Date.now() - time);

// busy.times holds one timestamp for every four changed records, up to the latest 40. One refresh adds at most eight,
// so that a single large edit does not slow later refreshes.
export const busy = { times: [] as number[] };

// busyMs returns the least time between repeated requests: 0 in a quiet office, and up to 10 s in a busy one.
// bench/workday_tab.go has the same rule.
export const busyMs = () => busy.times.filter((time) => msSince(time) < 15_000).length * refreshDelayMs;
