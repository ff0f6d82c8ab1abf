import { hasCode, isTransient, TradepostError } from "./error.js";
import { backOff, type Call, type Reply, type Transport } from "./transport.js";
import type { Schemas } from "./types.js";

const PROBE_TIMEOUT_MS = 5000; // longer than a node's wait for an edit to commit

export interface FailoverOptions {
  /** The client's site. Defaults to the site of the node at baseUrl. */
  site?: string;
  /** How long discovery results are used, and how long a failed node is tried last. Defaults to 30,000. */
  refreshMs?: number;
  /** How long a call keeps trying while no node is available. Defaults to 30,000. */
  waitMs?: number;
  /** Called when the client switches nodes. */
  onSwitch?: (url: string) => void;
}

/** Sends each call to the nearest available node, by the rules in docs/api/sdks.md. */
export class Failover {
  /** The discovery response of the node at homeUrl. Only that node may declare the token valid at other nodes. */
  private home?: Schemas["DiscoveryResponse"];
  private nodes: Schemas["DiscoveryEndpoint"][] = [];
  private currentUrl: string;
  /** The latest position that the client has seen at any node. */
  private position?: { timeline: string; rev: number };
  /** By URL, the sequence number of the client's last edit that the masters had not committed. */
  private readonly pending = new Map<string, number>();
  private readonly probedAt = new Map<string, number>();
  private readonly failedAt = new Map<string, number>();

  constructor(
    private readonly transport: Transport,
    private readonly homeUrl: string,
    private readonly options: FailoverOptions,
    /** For the change feed: prefer homeUrl, and otherwise use only masters. */
    private readonly forFeed = false,
  ) {
    this.currentUrl = homeUrl;
  }

  async send<T>(call: Call): Promise<Reply<T>> {
    const deadline = performance.now() + (this.options.waitMs ?? 30_000);
    for (let attempt = 0; ; attempt++) {
      const errors = new Map<string, unknown>();
      const reply = await this.tryNodes<T>(call, errors);
      if (reply) return reply;
      if (performance.now() >= deadline) throw errors.get(this.homeUrl);
      await backOff(attempt, call.signal);
    }
  }

  /** Tries each node once, and adds the errors of unavailable nodes to errors. */
  private async tryNodes<T>(call: Call, errors: Map<string, unknown>): Promise<Reply<T> | undefined> {
    const probed = new Set<string>();
    for (let url = this.nextUrl(errors); url; url = this.nextUrl(errors)) {
      const ready =
        probed.has(url) ||
        (url === this.currentUrl && this.isRecent(this.probedAt.get(url)) && this.pendingElsewhere(url).length === 0);
      try {
        if (ready) return await this.sendTo<T>(url, call);
        await this.probe(url, call.signal);
        probed.add(url); // choose again, because the response may list a nearer node
      } catch (error) {
        if (!(error instanceof TradepostError)) throw error;
        const tryNext = ready ? isSafeToResend(call, error) : isTransient(error) || url !== this.homeUrl;
        if (tryNext || isTransient(error) || error.code === "outcome_unknown") {
          this.failedAt.set(url, performance.now());
          this.probedAt.delete(url);
        }
        if (!tryNext) throw error;
        errors.set(url, error);
      }
    }
  }

  /** Returns the most preferred node that was not tried. Nodes that failed recently come last. */
  private nextUrl(tried: Map<string, unknown>): string | undefined {
    const urls = this.nodes.flatMap(({ node, url, master }) => {
      if (this.forFeed && !master) return [];
      if (node === this.home?.node) return this.homeUrl;
      return this.home?.portable && url && maySendToken(url, this.homeUrl) ? url : [];
    });
    if (this.forFeed) urls.unshift(this.homeUrl);
    const candidates = [...urls, this.homeUrl].filter((url) => !tried.has(url));
    return candidates.find((url) => !this.isRecent(this.failedAt.get(url))) ?? candidates[0];
  }

  private async sendTo<T>(url: string, call: Call): Promise<Reply<T>> {
    const reply = await this.transport.send<T>(url, {
      ...call,
      headers: { ...call.headers, "Tradepost-Site": this.site() },
    });
    if (!this.forFeed) this.observe(url, reply.headers); // the feed's cursor holds its position
    if (url !== this.currentUrl) {
      this.currentUrl = url;
      this.options.onSwitch?.(url);
    }
    return reply;
  }

  /** Throws unless the node serves this client and has everything that the client read or wrote at other nodes. */
  private async probe(url: string, signal?: AbortSignal): Promise<void> {
    for (const [other, seq] of this.pendingElsewhere(url)) {
      try {
        this.observe(other, (await this.discover(other, { query: { after: seq }, signal })).headers);
      } catch (error) {
        // The client does not wait for an unreachable node, which pushes its edits when it recovers.
        if (hasCode(error, "stale") || signal?.aborted) throw error;
      }
      if (this.pending.get(other) === seq) this.pending.delete(other);
    }
    // After a restore from a backup, the node at which the client saw its position would never reach it again.
    const position = url === this.currentUrl && this.failedAt.has(url) ? undefined : this.position;
    const headers = position && {
      "Tradepost-Consistency": "session",
      "Tradepost-Session": `${position.timeline}.${position.rev}.0.0`,
    };
    const { body } = await this.discover(url, { headers, signal });
    if (body.refusal) {
      throw new TradepostError(
        "not_serving",
        `${url} is not serving clients and no other node is available; retry later`,
        url,
      );
    }
    this.probedAt.set(url, performance.now());
    this.failedAt.delete(url);
  }

  private async discover(url: string, call: Pick<Call, "query" | "headers" | "signal">) {
    const reply = await this.transport.send<Schemas["DiscoveryResponse"]>(url, {
      ...call,
      method: "GET",
      path: ["discovery"],
      query: { ...call.query, site: this.site() },
      timeoutMs: PROBE_TIMEOUT_MS,
    });
    if (url === this.homeUrl) this.home = reply.body;
    this.nodes = reply.body.nodes;
    return reply;
  }

  /** Records the position of a response, and its edit if the masters have not committed it. */
  private observe(url: string, headers: Headers): void {
    const [timeline = "", ...numbers] = headers.get("Tradepost-Session-Token")?.split(".") ?? [];
    const [rev = 0, , seq = 0] = numbers.map(Number);
    if (rev > (timeline === this.position?.timeline ? this.position.rev : 0)) this.position = { timeline, rev };
    if (headers.get("Tradepost-Saved") === "local") this.pending.set(url, Math.max(seq, this.pending.get(url) ?? 0));
  }

  private pendingElsewhere(url: string): [string, number][] {
    return [...this.pending].filter(([other]) => other !== url);
  }

  private site(): string | undefined {
    return this.options.site || this.home?.site || undefined;
  }

  private isRecent(time = Number.NEGATIVE_INFINITY): boolean {
    return performance.now() - time < (this.options.refreshMs ?? 30_000);
  }
}

/** Reports whether another node may get the call. A write qualifies only if it certainly had no effect. */
function isSafeToResend(call: Call, error: TradepostError): boolean {
  if (call.method === "GET") return isTransient(error);
  return hasCode(error, "not_serving", "node_restarting") || (error.code === "unavailable" && !error.problem);
}

/** Reports whether url is encrypted, or is on this machine while homeUrl is not encrypted either. */
function maySendToken(url: string, homeUrl: string): boolean {
  if (!URL.canParse(url)) return false;
  const { protocol, hostname } = new URL(url);
  return (
    protocol === "https:" ||
    (homeUrl.startsWith("http:") && /^((.+\.)?localhost|127(\.\d+){3}|\[::1\])$/.test(hostname))
  );
}
