import { i18n } from "@lingui/core";
import { type Condition, type Group, isGroup, type Operator } from "./filter";

const singleValueOperators: Partial<Record<Operator, Operator>> = { in: "==", "not in": "!=" };

// phraseOf returns the conditions of a filter in reading order, with the words and parentheses between them.
export function phraseOf(part: Condition | Group): (Condition | string)[] {
  if (!isGroup(part))
    return [{ ...part, operator: (part.value.length === 1 && singleValueOperators[part.operator]) || part.operator }];
  const word = ` ${part.join === "&&" ? i18n.t("and") : i18n.t("or")} `;
  return part.parts.flatMap((p) => (isGroup(p) ? [word, "(", ...phraseOf(p), ")"] : [word, ...phraseOf(p)])).slice(1);
}
