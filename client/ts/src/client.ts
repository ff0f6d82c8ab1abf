import createClient, { type Client as OpenAPIClient } from "openapi-fetch";
import { isTransient } from "./error.js";
import { Failover, type FailoverOptions } from "./failover.js";
import { Records, type WriteOptions, writeCall } from "./records.js";
import type { paths } from "./schema.js";
import { backOff, type Call, Transport } from "./transport.js";
import type { EntityName, Named, Schemas } from "./types.js";

export interface ClientOptions {
  /** The address of a node, such as https://crm.example.com. */
  baseUrl: string;
  /** An API key or a personal token. */
  token: string;
  /** Enables failover; {} selects the defaults. Only an API key is valid at other nodes. */
  failover?: FailoverOptions;
  /** The IANA name of the time zone for dates. Defaults to the user's, else the site's, else UTC. */
  timeZone?: string;
  /** The time limit of each attempt. It must be longer than any waitMs. Defaults to 40,000. */
  timeoutMs?: number;
  /** Replaces the global fetch, for example to use a proxy. */
  fetch?: (request: Request) => Promise<Response>;
}

export interface EventQuery {
  /** A cursor, an event's ID, or "now" for the end of the feed. Defaults to the start of the feed. */
  after?: string;
  /** Defaults to all entities that the caller may read. */
  entities?: string[];
  /** Events per page, up to 1,000. Defaults to 100. */
  limit?: number;
  /** How long a request waits if there is no event, at most 30,000. */
  waitMs?: number;
  signal?: AbortSignal;
}

type AnyFields = Record<string, unknown>;

/**
 * A client of the HTTP API. For typed records, S is components["schemas"] of the types that openapi-typescript
 * generates from a node's /openapi.json.
 */
export class Client<S = unknown> {
  /** Calls the other routes at baseUrl, without retries or a time limit. Error responses are returned, not thrown. */
  readonly api: OpenAPIClient<paths>;
  private readonly baseUrl: string;
  private readonly transport: Transport;
  private readonly failover?: Failover;
  private readonly feedFailover?: Failover;

  /** Throws a TypeError if baseUrl is not a URL. */
  constructor({ baseUrl, token, failover, timeZone, timeoutMs = 40_000, fetch = globalThis.fetch }: ClientOptions) {
    const headers = { Authorization: `Bearer ${token}`, ...(timeZone && { "Tradepost-Time-Zone": timeZone }) };
    this.baseUrl = new URL(baseUrl).href.replace(/\/$/, "");
    this.api = createClient<paths>({ baseUrl: this.baseUrl, headers, fetch });
    this.transport = new Transport(headers, fetch, timeoutMs);
    this.failover = failover && new Failover(this.transport, this.baseUrl, failover);
    this.feedFailover = failover && new Failover(this.transport, this.baseUrl, failover, true);
  }

  /** Returns the records of an entity, such as "account". */
  records<E extends EntityName<S>>(
    entity: E,
  ): Records<Named<S, E, Schemas["Record"]>, Named<S, `${E}.create`, AnyFields>, Named<S, `${E}.update`, AnyFields>> {
    return new Records((call) => this.send(call), entity);
  }

  /** Edits several records atomically. */
  mutate(mutation: Schemas["MutationRequest"], options: WriteOptions = {}): Promise<Schemas["WriteResult"]> {
    return this.send(writeCall("POST", ["mutations"], mutation, options));
  }

  /**
   * Returns one page of the change feed. baseUrl must be a master: a branch fails with not_found. It fails with
   * cursor_expired if the events after the cursor are no longer available. With failover, another master answers while
   * that one is unavailable.
   */
  async events({ after, entities, limit, waitMs = 0, signal }: EventQuery = {}): Promise<Schemas["EventPage"]> {
    const query = { after, entity: entities, limit, wait: `${waitMs}ms` };
    const call: Call = { method: "GET", path: ["events"], query, signal };
    return this.send(call, this.feedFailover);
  }

  /**
   * Yields the pages of the change feed, including empty ones, and waits for new events at its end. Save each page's
   * next cursor after processing the page. It retries while no master is available, and throws any other error.
   */
  async *followEvents(query: EventQuery = {}): AsyncGenerator<Schemas["EventPage"], never> {
    // The first request does not wait: it resolves "now" to a cursor, so that a retry cannot skip events.
    let page = await this.eventsWithRetries({ ...query, waitMs: 0 });
    for (;;) {
      yield page;
      page = await this.eventsWithRetries({ ...query, after: page.next, waitMs: query.waitMs || 20_000 });
    }
  }

  private async eventsWithRetries(query: EventQuery): Promise<Schemas["EventPage"]> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.events(query);
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
      await backOff(attempt, query.signal);
    }
  }

  private async send<T>(call: Call, via = this.failover): Promise<T> {
    // The caller's own key may belong to an earlier attempt, which other nodes do not know about.
    const failover = call.idempotencyKey === undefined ? via : undefined;
    return (await (failover ? failover.send<T>(call) : this.transport.send<T>(this.baseUrl, call))).body;
  }
}
