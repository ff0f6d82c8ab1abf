import { ask } from "./client";
import { queries } from "./hooks";

// A Design says what entities are to be; what it leaves out stays, and null brings back what is usual.
export interface EntityDesign {
  name: string;
  fields?: { name: string; [member: string]: unknown }[];
  [member: string]: unknown;
}

// A Change is what a design does to one entity or field.
export interface Change {
  entity: string;
  field?: string;
  action: "add" | "change" | "retire" | "restore";
  what?: string[]; // "label: Machine → Device"
  records?: number; // that each node lists anew
}

const send = (entities: EntityDesign[], dry_run?: boolean) =>
  ask<{ changes: Change[] }>("POST", "schema", { params: { dry_run }, body: { entities } });

// foresee says what a design would change.
export const foresee = async (design: EntityDesign) => (await send([design], true)).changes;

// make makes a design true. Afterwards the app knows the new schema.
export async function make(design: EntityDesign): Promise<void> {
  await send([design]);
  await queries.invalidateQueries({ queryKey: ["schema"] });
}

export interface RuleText {
  name: string;
  entity: string;
  kind: string;
  field: string;
  expression: string;
  message: string;
}

// A Trial says what a rule would mean for records that are there.
export interface Trial {
  checked: number;
  broken: number;
  examples: { id: string; title: string; message: string }[];
}

export const tryRule = (rule: RuleText, on: { record?: string; last?: number }) =>
  ask<Trial>("POST", "rules/test", { body: { ...rule, ...on } });
