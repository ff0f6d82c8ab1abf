import type { Entity, Field } from "../api/types";
import { isoDate } from "./dates";

// inGroup narrows a field whose options belong to groups, such as the stages of pipelines, to the group that a
// record's values select. It returns other fields unchanged.
export function inGroup(field: Field, values: Record<string, unknown>): Field {
  const group = field.within && values[field.within];
  if (!group) return field;
  const settings = field.settings?.filter((s) => s.group === group) ?? [];
  const options = settings.map((s) => field.options?.find((o) => o.value === s.name) ?? { value: s.name });
  return { ...field, settings, options, required: true };
}

// groupsOf returns the names of the groups that have options. The first is the default.
export const groupsOf = (field?: Field): string[] => [...new Set(field?.settings?.flatMap((s) => s.group ?? []))];

// mayFollow reports whether a stage with the result to can follow one with the result from.
export const mayFollow = (from = "open", to = "open") => from === "open" || to === "open" || from === to;

// closingValues returns what else changes when a deal moves to a stage with a result. Reports and targets count a
// closed deal in the month of its close date.
export const closingValues = (entity: Entity, result = "open") =>
  result !== "open" && entity.fields.some((f) => f.name === "close_date" && !f.retired)
    ? { close_date: isoDate(new Date()) }
    : undefined;

// initialStage returns the pipeline and stage of a new record: those chosen if they are valid, or else the defaults.
export function initialStage(field: Field, values: Record<string, unknown>): Record<string, string> {
  const groups = groupsOf(field);
  const within = field.within ?? "";
  const group = groups.find((name) => name === values[within]) ?? groups[0] ?? "";
  const stages = inGroup(field, { [within]: group }).settings;
  const stage = stages?.find((s) => s.name === values[field.name]) ?? stages?.find((s) => s.result === "open");
  return { [within]: group, [field.name]: stage?.name ?? "" };
}

// exactCondition returns the condition for the stages at path that have a name now, if the name would also match a
// stage of another pipeline that once had it.
export function exactCondition(
  { settings, within }: Pick<Field, "settings" | "within">,
  name: unknown,
  path = "",
): string | undefined {
  const isName = (text: string) => text.toLowerCase() === String(name).toLowerCase();
  if (!within || !settings?.some((s) => s.former_names?.some(isName))) return undefined;
  const groups = settings.filter((s) => isName(s.name)).map((s) => s.group);
  return `== ${JSON.stringify(name)} && ${path.replace(/\w*$/, within)} in ${JSON.stringify(groups)}`;
}
