import type { Field } from "../../api/types";

// A Choice is an option while it is edited. A new one is stored as what it is called.
export interface Choice {
  key: string;
  value: string; // "" if it is new
  label: string;
  color: string;
}

// A Step leads from one Choice to another, by their keys.
export type Step = [from: string, to: string];

export const choicesOf = (field?: Field): Choice[] =>
  (field?.options ?? []).map((o) => ({
    key: o.value,
    value: o.value,
    label: o.label ?? o.value,
    color: o.color ?? "",
  }));

// optionsFrom are the options and moves that the node is told of.
export function optionsFrom(choices: Choice[], steps: Step[] | undefined) {
  const kept = choices.filter((c) => c.label.trim() !== "");
  const stored = new Map(kept.map((c) => [c.key, c.value || c.label.trim()]));
  return {
    options: kept.map((c) => ({
      value: stored.get(c.key),
      label: c.label.trim(),
      ...(c.color ? { color: c.color } : {}),
    })),
    moves: steps?.map(([from, to]) => [stored.get(from), stored.get(to)]).filter(([from, to]) => from && to),
  };
}

// forward are the steps from each choice to those behind it.
export const forward = (choices: Choice[]): Step[] =>
  choices.flatMap((from, i) => choices.slice(i + 1).map((to): Step => [from.key, to.key]));
