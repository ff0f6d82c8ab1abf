// The shapes of the node's API. `npm run types` generates schema.d.ts from docs/openapi.json.
import type { components } from "./schema";

// Api has the types of the OpenAPI document by name.
export type Api = { [Name in keyof components["schemas"]]: WithItems<components["schemas"][Name]> };

// An Item is a record. Other keys are its fields; one that is missing is empty. The fields depend on the
// live schema, so the document says less about a record than this.
export interface Item {
  id: string;
  entity: string;
  token: string; // what was seen, sent back with an edit
  created_at?: string;
  created_by?: string;
  updated_at?: string;
  updated_by?: string;
  [field: string]: unknown;
}

// WithItems is a type of the document with Item in place of each generic record.
export type WithItems<T> = T extends object
  ? [T, string] extends [{ id: string }, keyof T]
    ? Item
    : { [K in keyof T]: WithItems<T[K]> }
  : T;

export type Schema = Api["SchemaText"];
export type Entity = Api["EntityText"];
export type Field = Api["FieldText"];
export type Kind = Field["kind"];
export type Option = Api["CrmOption"];
export type Money = Api["Money"];
export type Address = Api["CrmPostalAddress"];
export type Page = Api["Page"];
export type Status = Api["Status"];
