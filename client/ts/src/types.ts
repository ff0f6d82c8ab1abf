import type { components } from "./schema.js";

/** The API's types that do not depend on entities, by their names in the OpenAPI document. */
export type Schemas = components["schemas"];

/** The entity names in a cluster's generated schemas S. Any string if S is unknown. */
export type EntityName<S> = unknown extends S ? string : NameOfPage<keyof S>;

type NameOfPage<K> = K extends `${infer Entity}.page` ? Entity : never;

/** The schema of S with the given name, or Fallback if there is none. */
export type Named<S, Name, Fallback> = Name extends keyof S ? S[Name] : Fallback;
