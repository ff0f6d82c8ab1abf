// The shapes of the node's API, as /openapi.json describes them.

export type Kind =
  | "text"
  | "integer"
  | "decimal"
  | "bool"
  | "date"
  | "instant"
  | "choice"
  | "choices"
  | "link"
  | "phone"
  | "url"
  | "email"
  | "address"
  | "sealed";

export interface Option {
  value: string;
  label?: string;
  color?: string;
}

export interface Field {
  id: number;
  name: string;
  label: string;
  kind: Kind;
  required?: boolean;
  unique?: boolean;
  immutable?: boolean;
  read_only?: boolean;
  indexed?: boolean;
  search?: boolean; // its words are found by a search
  retired?: boolean;
  money?: boolean;
  scale?: number;
  max?: number; // characters
  target?: string; // entity of a link
  policy?: string; // "counter": edits add up
  options?: Option[];
  moves?: [string, string][]; // from which option to which other
  default?: unknown;
  series?: string; // its numbers are given by the node
  format?: "iban";
  aliases?: string[]; // other headers that an import knows
}

export interface Entity {
  id: number;
  name: string;
  label: string;
  plural: string;
  home: "root" | "shared" | "headoffice";
  parent?: string;
  owned?: boolean; // a part of its parent, as a line of an order
  system?: boolean;
  title: string[]; // fields that name a record
  retired?: boolean;
  translations?: Record<string, Record<string, string>>; // of its labels: by language and label
  shown: { list: string[]; page: { label: string; fields: string[] }[]; hidden?: string[] };
  fields: Field[];
}

export interface Schema {
  version: number;
  entities: Entity[];
}

export interface Money {
  amount: string;
  currency: string;
}

export interface Address {
  street?: string;
  city?: string;
  state?: string;
  postal_code?: string;
  country?: string;
}

// An Item is a record. Other keys are its fields; one that is missing is empty.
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

export interface Page {
  items: Item[];
  next?: string;
  count?: number;
}

// A Status is how the node that serves this page is.
export interface Status {
  role: "master" | "replica";
  node: number;
  site: string;
  city?: string;
  version: string;
  ready: boolean;
  trouble?: string;
  as_of?: string;
  lag_seconds?: number;
  connected?: boolean;
  rtt_ms?: number;
  outbox?: { entries: number; bytes: number; oldest?: string };
  lease?: { state: string; left_seconds: number };
}
