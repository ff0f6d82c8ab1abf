import type { Field } from "../../api/types";
import { type InputValue, toInputValue } from "../../ui/inputValue";

// combine does a three-way merge of two edits (mine and theirs) to a multiple-choice or text field whose
// original value was before. It returns undefined if the text edits overlap or the field is of another
// kind.
export function combine(field: Field, before: unknown, mine: InputValue, theirs: unknown): InputValue | undefined {
  if (field.kind === "choices") {
    const [originalValues, myValues, theirValues] = [
      toInputValue(field, before),
      mine,
      toInputValue(field, theirs),
    ] as string[][];
    if (!originalValues || !myValues || !theirValues) return undefined;
    return [
      ...theirValues.filter((v) => myValues.includes(v) || !originalValues.includes(v)),
      ...myValues.filter((v) => !theirValues.includes(v) && !originalValues.includes(v)),
    ];
  }
  if (field.kind !== "text") return undefined;
  return combineText(String(before ?? ""), String(mine ?? ""), String(theirs ?? ""));
}

function combineText(before: string, mine: string, theirs: string): string | undefined {
  const [a, b] = [diffText(before, mine), diffText(before, theirs)];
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

// A TextChange replaces the characters in the range [from, to) with text. The range covers whole words, so
// that a merge never mixes parts of two words.
interface TextChange {
  from: number;
  to: number;
  text: string;
}

export function diffText(before: string, after: string): TextChange {
  const maxLength = Math.min(before.length, after.length);
  let from = 0;
  while (from < maxLength && before[from] === after[from]) from++;
  while (
    from > 0 &&
    !(isWordBoundary(before[from - 1]) || (isWordBoundary(before[from]) && isWordBoundary(after[from])))
  )
    from--;
  let suffixLength = 0;
  while (suffixLength < maxLength - from && before.at(-1 - suffixLength) === after.at(-1 - suffixLength))
    suffixLength++;
  while (suffixLength > 0 && !isWordBoundary(before.at(-suffixLength)) && !isWordBoundary(before.at(-suffixLength - 1)))
    suffixLength--;
  return { from, to: before.length - suffixLength, text: after.slice(from, after.length - suffixLength) };
}

const isWordBoundary = (char: string | undefined) => char === undefined || /\s/.test(char);
