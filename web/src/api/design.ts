import { ask } from "./client";
import { queries } from "./hooks";
import type { Api } from "./types";

// A Design says what entities are to be; what it leaves out stays, and null brings back what is usual.
export interface EntityDesign {
  name: string;
  fields?: { name: string; [member: string]: unknown }[];
  [member: string]: unknown;
}

// A Change is what a design does to one entity or field.
export type Change = Api["SchemadiffChange"];

const send = (entities: EntityDesign[], dry_run?: boolean) =>
  ask("POST", "schema", { params: { dry_run }, body: { entities } });

// foresee says what a design would change.
export const foresee = async (design: EntityDesign) => (await send([design], true)).changes;

// make makes a design true. Afterwards the app knows the new schema.
export async function make(design: EntityDesign): Promise<void> {
  await send([design]);
  await queries.invalidateQueries({ queryKey: ["schema"] });
}

export type RuleText = Required<Omit<Api["RuleText"], "record" | "last">>;

// A Trial says what a rule would mean for records that are there.
export type Trial = Api["RuleTrial"];

export const tryRule = (rule: RuleText, on: { record?: string; last?: number }) =>
  ask("POST", "rules/test", { body: { ...rule, ...on } });
