// API types. `npm run types` generates schema.d.ts from docs/api/openapi.json.
import type { components } from "./schema";

// Api maps schema names in the OpenAPI document to their types.
export type Api = { [Name in keyof components["schemas"]]: WithItems<components["schemas"][Name]> };

// An Item is a record. Besides the properties below, it has one property for each non-empty field. The
// fields depend on the schema at run time, so this type is written by hand.
export interface Item {
  id: string;
  entity: string;
  etag: string; // record version, sent back with an edit
  created_at?: string;
  created_by?: string;
  updated_at?: string;
  updated_by?: string;
  [field: string]: unknown;
}

// WithItems replaces each record type within the generated type T by Item. It recognizes a record type by
// its id property and string index signature.
export type WithItems<T> = T extends object
  ? [T, string] extends [{ id: string }, keyof T]
    ? Item
    : { [K in keyof T]: WithItems<T[K]> }
  : T;

// WithFields allows any values in the maps of field values within the generated type T. The right type of each value
// depends on the schema at run time.
export type WithFields<T> = T extends object
  ? [string, components["schemas"]["Value"]] extends [keyof T, T[keyof T]]
    ? Record<string, unknown>
    : { [K in keyof T]: WithFields<T[K]> }
  : T;

export type Schema = Api["Schema"];
export type Entity = Api["EntitySchema"];
export type Field = Api["FieldSchema"];
export type Kind = Field["kind"];
export type Money = Api["Money"];
export type Address = Api["CrmPostalAddress"];
export type RecordRef = Api["RecordRef"];
export type Page = Api["RecordList"];
export type NodeProblem = Api["NodeProblem"];
export type Status = Api["Status"];
