// This module sends the requests of the app and the portal. Paths, parameters, bodies and results are checked against
// the types that `npm run types` generates from docs/api/openapi.json.
import createClient, { type Middleware } from "openapi-fetch";
import { idempotency } from "./idempotency";
import { idle } from "./idleTimeout";
import type { paths } from "./schema";
import type { WithFields, WithItems } from "./types";

type Method = "get" | "post" | "put" | "patch" | "delete";

// Operations maps the paths that have a method, relative to Base, to their operations.
export type Operations<Base extends string, M extends Method> = {
  [P in keyof paths as [P, paths[P][M]] extends [`${Base}${infer Path}`, object] ? Path : never]: paths[P][M];
};

type Json<T> = { content: { "application/json": T } };

type BodyOption<Op> = Op extends { requestBody: infer Body }
  ? { body: Body extends Json<infer T> ? WithFields<T> : Blob }
  : { body?: never };

// Options are an operation's path, query and header parameters, and its body. Empty query parameters are not sent.
export type Options<Op> = Op extends { parameters: infer P } ? P & BodyOption<Op> & { signal?: AbortSignal } : never;

// Result is the JSON body of an operation's successful response.
export type Result<Op> = Op extends { responses: infer R }
  ? R[keyof R & number] extends Json<infer T>
    ? WithItems<T>
    : undefined
  : never;

export interface JsonResponse<T> extends Response {
  json(): Promise<T>;
}

type Args<Op> = object extends Options<Op> ? [options?: Options<Op>] : [options: Options<Op>];
type Call<Ops> = <Path extends keyof Ops>(path: Path, ...args: Args<Ops[Path]>) => Promise<Result<Ops[Path]>>;
type RawCall<Ops> = <Path extends keyof Ops>(
  path: Path,
  ...args: Args<Ops[Path]>
) => Promise<JsonResponse<Result<Ops[Path]>>>;

// A Client has a function for each HTTP method, which returns the result or throws.
type Client<Base extends string> = { [M in Method]: Call<Operations<Base, M>> } & {
  getResponse: RawCall<Operations<Base, "get">>; // for files and response headers
};

interface Config {
  // unreachable returns the error for a request that got no complete response.
  unreachable(): Error;
  // middleware returns the middleware of one attempt. For an error response, it must throw or return resend().
  middleware(resend: () => Promise<Response>): Middleware[];
}

type AnyOperation = { parameters: object; requestBody: Json<unknown> };
type AnyOptions = { body?: unknown; signal?: AbortSignal | null };

// createApi returns a client for the routes under base, at the node that served this page.
export function createApi<Base extends string>(base: Base, config: Config): Client<Base> {
  const client = createClient<Record<string, Record<Method, AnyOperation>>>({
    querySerializer: queryString,
    bodySerializer: (body: unknown) => (body instanceof Blob ? body : JSON.stringify(body)),
    fetch: (request) =>
      fetchComplete(request).catch((error) => {
        throw request.signal.aborted && request.signal.reason !== "idle" ? error : config.unreachable();
      }),
  });
  async function send(method: Method, path: string, options: AnyOptions = {}): Promise<Response> {
    // The idle timeout ends what its caller cannot cancel. File transfers are exempt: they can delay the heartbeats.
    const { body, signal = body instanceof Blob ? null : idle.signal, ...params } = options;
    const { response } = await client.request(method, path, {
      baseUrl: location.origin + base,
      params,
      body,
      signal,
      headers: body instanceof Blob ? { "Content-Type": "application/octet-stream" } : {},
      parseAs: "stream",
      // A response passes through the middleware in reverse order.
      middleware: [...config.middleware(() => send(method, path, options)), idempotency(body)],
    });
    return response;
  }
  const call = (method: Method) => async (path: string, options?: AnyOptions) => {
    const text = await (await send(method, path, options)).text();
    return text ? JSON.parse(text) : undefined;
  };
  const api: Record<keyof Client<string>, unknown> = {
    get: call("get"),
    post: call("post"),
    put: call("put"),
    patch: call("patch"),
    delete: call("delete"),
    getResponse: (path: string, options?: AnyOptions) => send("get", path, { signal: null, ...options }),
  };
  return api as Client<Base>;
}

// queryString encodes the parameters that are not empty. The values of a list are separated by commas.
export function queryString(params: object): string {
  const entries = Object.entries(params).map(([name, value]) => [name, String(value ?? "")]);
  return new URLSearchParams(entries.filter(([, text]) => text)).toString();
}

// fetchComplete waits for the whole body, so that a connection lost in the middle of it counts as no response.
async function fetchComplete(request: Request): Promise<Response> {
  const response = await fetch(request);
  if (response.status === 204) return response;
  const isJson = response.headers.get("Content-Type")?.startsWith("application/json");
  return new Response(await (isJson ? response.text() : response.blob()), response); // a large blob can stay on disk
}
