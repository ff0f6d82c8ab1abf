// The response type of a request, found by its method and path in the types that `npm run types`
// generates from docs/openapi.json.
import type { paths } from "./schema";
import type { Api, Item, Page, WithItems } from "./types";

export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";

// Result is the body of a successful response to a path below Base, such as `jobs/${id}`. As on the
// server, a fixed path wins over an entity's. It is unknown if there is no such route.
export type Result<M extends Method, Path extends string, Base extends string = "/api/v1/"> = Path extends unknown
  ? Or<Fixed<Lowercase<M>, `${Base}${Path}`>, Or<OfEntity<M, Path>, unknown>>
  : never;

// The document has these routes only in its live form, once for each entity.
interface EntityRoutes {
  GET: {
    "{entity}": Page;
    "{entity}/{id}": Item;
    "{entity}/{id}/annex": Api["Annex"];
    "{entity}/{id}/history": Api["RecordHistory"];
  };
  POST: {
    "{entity}": Api["Written"];
    "{entity}/duplicates": Api["Duplicates"];
    "{entity}/{id}/files": Api["Stored"];
    "{entity}/{id}/merge": Api["Written"];
    "{entity}/{id}/restore": Api["Written"];
    "{entity}/{id}/reveal": Api["Revealed"];
  };
  PUT: Record<never, never>;
  PATCH: { "{entity}/{id}": Api["Written"] };
  DELETE: { "{entity}/{id}": Api["Written"] };
}

type OfEntity<M extends Method, Path> = {
  [R in keyof EntityRoutes[M]]: Matches<Path, R> extends true ? EntityRoutes[M][R] : never;
}[keyof EntityRoutes[M]];

type Fixed<M extends Lowercase<Method>, Path> = {
  [R in keyof paths]: Matches<Path, R> extends true ? Body<paths[R][M]> : never;
}[keyof paths];

type Body<Operation> = Operation extends { responses: infer R }
  ? R[Extract<keyof R, number>] extends infer Success
    ? Success extends { content: { "application/json": infer T } }
      ? WithItems<T>
      : undefined
    : never
  : never;

type Matches<Path, Route> = Path extends `${infer P}/${infer PathRest}`
  ? Route extends `${infer R}/${infer RouteRest}`
    ? Matches<P, R> extends true
      ? Matches<PathRest, RouteRest>
      : false
    : false
  : Route extends `${string}/${string}`
    ? false
    : Route extends `{${string}}` | (string extends Path ? never : Path)
      ? true
      : false;

type Or<T, Else> = [T] extends [never] ? Else : T;
