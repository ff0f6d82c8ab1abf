// This module derives the response type of a request from its method and path, using the types that `npm
// run types` generates from docs/api/openapi.json.
import type { paths } from "./schema";
import type { Api, Item, Page, WithItems } from "./types";

export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";

// Result is the body type of a successful response. Path is relative to Base, such as `jobs/${id}`. As on
// the server, a fixed route takes precedence over an entity route. The type is unknown if no route
// matches.
export type Result<M extends Method, Path extends string, Base extends string = "/api/v1/"> = Path extends unknown
  ? OrElse<FixedRouteResult<Lowercase<M>, `${Base}${Path}`>, OrElse<EntityRouteResult<M, Path>, unknown>>
  : never;

// EntityRoutes maps the routes that exist for every entity to their response types. It is written by hand,
// because these routes appear only in the OpenAPI document that a running node serves, not in
// docs/api/openapi.json.
interface EntityRoutes {
  GET: {
    "{entity}": Page;
    "{entity}/{id}": Item;
    "plugins/{name}/panels/{panel}/{entity}/{id}": { items: Api["PanelRow"][] };
    "{entity}/{id}/sidebar": Api["RecordSidebar"];
    "{entity}/{id}/history": Api["RecordHistory"];
  };
  POST: {
    "{entity}": Api["WriteResult"];
    "{entity}/duplicates": Api["DuplicateList"];
    "{entity}/{id}/files": Api["UploadStatus"];
    "{entity}/{id}/merge": Api["WriteResult"];
    "{entity}/{id}/restore": Api["WriteResult"];
    "{entity}/{id}/reveal": Api["RevealResponse"];
  };
  PUT: Record<never, never>;
  PATCH: { "{entity}/{id}": Api["WriteResult"] };
  DELETE: { "{entity}/{id}": Api["WriteResult"] };
}

type EntityRouteResult<M extends Method, Path> = {
  [R in keyof EntityRoutes[M]]: MatchesRoute<Path, R> extends true ? EntityRoutes[M][R] : never;
}[keyof EntityRoutes[M]];

// A route without parameters takes precedence, such as emails/compose over emails/{id}.
type FixedRouteResult<M extends Lowercase<Method>, Path> = Path extends keyof paths
  ? SuccessBody<paths[Path][M]>
  : PatternResult<M, Path>;

type PatternResult<M extends Lowercase<Method>, Path> = {
  [R in keyof paths]: MatchesRoute<Path, R> extends true ? SuccessBody<paths[R][M]> : never;
}[keyof paths];

type SuccessBody<Operation> = Operation extends { responses: infer R }
  ? R[Extract<keyof R, number>] extends infer Success
    ? Success extends { content: { "application/json": infer T } }
      ? WithItems<T>
      : undefined
    : never
  : never;

type MatchesRoute<Path, Route> = Path extends `${infer P}/${infer PathRest}`
  ? Route extends `${infer R}/${infer RouteRest}`
    ? MatchesRoute<P, R> extends true
      ? MatchesRoute<PathRest, RouteRest>
      : false
    : false
  : Route extends `${string}/${string}`
    ? false
    : Route extends `{${string}}` | (string extends Path ? never : Path)
      ? true
      : false;

type OrElse<T, Else> = [T] extends [never] ? Else : T;
