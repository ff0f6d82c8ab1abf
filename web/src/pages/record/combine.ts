import type { Field } from "../../api/types";
import { type Typed, typedOf } from "../../ui/entry";

// combine puts together what two people have made of one value, if neither has touched what the other one
// has: elements of a set, or different places of a text.
export function combine(field: Field, before: unknown, mine: Typed, theirs: unknown): Typed | undefined {
  if (field.kind === "choices") {
    const [old, own, other] = [typedOf(field, before), mine, typedOf(field, theirs)] as string[][];
    if (!old || !own || !other) return undefined;
    return [
      ...other.filter((v) => own.includes(v) || !old.includes(v)),
      ...own.filter((v) => !other.includes(v) && !old.includes(v)),
    ];
  }
  if (field.kind !== "text") return undefined;
  return combineText(String(before ?? ""), String(mine ?? ""), String(theirs ?? ""));
}

function combineText(before: string, mine: string, theirs: string): string | undefined {
  const [a, b] = [changeOf(before, mine), changeOf(before, theirs)];
  const [first, second] = a.from < b.from || (a.from === b.from && a.to < b.to) ? [a, b] : [b, a];
  if (first.to > second.from || (first.from === second.from && first.to === second.to)) return undefined;
  return (
    before.slice(0, first.from) +
    first.text +
    before.slice(first.to, second.from) +
    second.text +
    before.slice(second.to)
  );
}

// A Change puts a text in the place of others, in whole words, so that no word is made of two.
export interface Change {
  from: number;
  to: number;
  text: string;
}

export function changeOf(before: string, after: string): Change {
  const most = Math.min(before.length, after.length);
  let from = 0;
  while (from < most && before[from] === after[from]) from++;
  while (from > 0 && !(isGap(before[from - 1]) || (isGap(before[from]) && isGap(after[from])))) from--;
  let end = 0;
  while (end < most - from && before.at(-1 - end) === after.at(-1 - end)) end++;
  while (end > 0 && !isGap(before.at(-end)) && !isGap(before.at(-end - 1))) end--;
  return { from, to: before.length - end, text: after.slice(from, after.length - end) };
}

const isGap = (letter: string | undefined) => letter === undefined || /\s/.test(letter);
