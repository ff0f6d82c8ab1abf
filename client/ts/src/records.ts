import type { Call } from "./transport.js";
import type { Schemas } from "./types.js";

export interface ReadOptions {
  /** The fields to return. Defaults to all that have a value. */
  fields?: string[];
  /** The links to return with the title of their target; "*" is all. */
  expand?: string[];
  /** Defaults to "local". */
  consistency?: "local" | "leader" | `bounded;max=${string}`;
  signal?: AbortSignal;
}

export interface ListOptions extends ReadOptions {
  /** A filter expression, such as "amount >= 1000". */
  filter?: string;
  /** Fields to sort by, such as "-close_date,name". */
  sort?: string;
  /** The name or ID of a saved view. */
  view?: string;
  /** Records per page, from 1 to 1,000. Defaults to 50. */
  limit?: number;
  /** The next value of the previous page. */
  cursor?: string;
}

export interface WriteOptions {
  /** How long to wait for the masters' decision, at most 30,000. By default, a branch does not wait. */
  waitMs?: number;
  /** Replaces the random key: 1 to 255 printable ASCII characters. The call then goes only to baseUrl. */
  idempotencyKey?: string;
  /** Aborting an edit that was already sent fails with outcome_unknown. */
  signal?: AbortSignal;
}

export interface EditOptions extends WriteOptions {
  /** The record version that the edit is based on. Defaults to the node's current version. */
  etag?: string;
}

type Page<T> = Omit<Schemas["RecordList"], "items"> & { items: T[] };

/** The result of an edit. record is null if it is deleted, or if the caller cannot read it at this node. */
type Written<T> = Omit<Schemas["WriteResult"], "record" | "records"> & { record: T | null };

/** The records of one entity. Methods reject with a TradepostError. */
export class Records<T, Create, Update> {
  constructor(
    private readonly send: <Body>(call: Call) => Promise<Body>,
    private readonly entity: string,
  ) {}

  /** Returns one record, or fails with not_found, deleted or erased. */
  get(id: string, options: ReadOptions = {}): Promise<T> {
    return this.send(readCall([this.entity, id], options));
  }

  /** Returns one page of a list. */
  page(options: ListOptions = {}): Promise<Page<T>> {
    return this.send(readCall([this.entity], options));
  }

  /** Iterates over a whole list, and requests each page when the loop reaches it. */
  async *list(options: ListOptions = {}): AsyncGenerator<T, void> {
    let { cursor } = options;
    do {
      const page = await this.page({ ...options, cursor });
      yield* page.items;
      cursor = page.next;
    } while (cursor);
  }

  /** Creates a record. fields may include its id. */
  create(fields: Create, options: WriteOptions = {}): Promise<Written<T>> {
    return this.send(writeCall("POST", [this.entity], fields, options));
  }

  /** Changes the given fields. null clears a field. */
  update(id: string, fields: Update, options: EditOptions = {}): Promise<Written<T>> {
    return this.send(writeCall("PATCH", [this.entity, id], fields, options));
  }

  /** Moves a record to the recycle bin. */
  delete(id: string, options: EditOptions = {}): Promise<Written<T>> {
    return this.send(writeCall("DELETE", [this.entity, id], undefined, options));
  }
}

function readCall(path: string[], { consistency, signal, ...query }: ListOptions): Call {
  return { method: "GET", path, query, headers: { "Tradepost-Consistency": consistency }, signal };
}

export function writeCall(method: Call["method"], path: string[], body: unknown, options: EditOptions): Call {
  const { waitMs, etag, idempotencyKey, signal } = options;
  const query = waitMs ? { wait: "committed", timeout: `${waitMs}ms` } : {};
  return {
    method,
    path,
    query,
    headers: { "If-Match": etag && `"${etag}"` },
    body: JSON.stringify(body),
    idempotencyKey,
    signal,
  };
}
