import type { Field } from "../../api/types";

// A Choice is an option being edited. A new option uses its label as its stored value.
export interface Choice {
  key: string;
  value: string; // "" for a new option
  label: string;
  color: string;
}

// A Transition is an allowed change from one Choice to another, identified by their keys.
export type Transition = [from: string, to: string];

export const choicesOf = (field?: Field): Choice[] =>
  (field?.options ?? []).map((o) => ({
    key: o.value,
    value: o.value,
    label: o.label ?? o.value,
    color: o.color ?? "",
  }));

// toFieldOptions converts the edited choices and transitions to the options and moves properties of a
// field. "Moves" is the API's name for transitions.
export function toFieldOptions(choices: Choice[], transitions: Transition[] | undefined) {
  const nonBlank = choices.filter((c) => c.label.trim() !== "");
  const valueByKey = new Map(nonBlank.map((c) => [c.key, c.value || c.label.trim()]));
  return {
    options: nonBlank.map((c) => ({
      value: valueByKey.get(c.key),
      label: c.label.trim(),
      ...(c.color ? { color: c.color } : {}),
    })),
    moves: transitions
      ?.map(([from, to]) => [valueByKey.get(from), valueByKey.get(to)])
      .filter(([from, to]) => from && to),
  };
}

// forwardTransitions returns the transitions from each choice to every later one.
export const forwardTransitions = (choices: Choice[]): Transition[] =>
  choices.flatMap((from, i) => choices.slice(i + 1).map((to): Transition => [from.key, to.key]));
