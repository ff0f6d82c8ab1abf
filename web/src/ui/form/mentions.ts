import type { Item } from "../../api/types";

// mentionedUsers returns the IDs of the users whose full names follow an @ in the text. The longest name wins, so
// that "@Ana Reis Lima" does not also mention Ana Reis.
export function mentionedUsers(text: string, users: Item[] = []): string[] {
  const ids = [...text.matchAll(/(?<![\p{L}\p{N}])@/gu)].flatMap(({ index }) => {
    const rest = text.slice(index + 1);
    const matches = users.filter(
      ({ name }) => rest.startsWith(String(name)) && !/^[\p{L}\p{N}]/u.test(rest.slice(String(name).length)),
    );
    const longest = Math.max(...matches.map(({ name }) => String(name).length));
    return matches.filter(({ name }) => String(name).length === longest).map((user) => user.id);
  });
  return [...new Set(ids)];
}

// partialMention returns the start of a name that follows an @ at the end of the text.
export const partialMention = (text: string): string | undefined =>
  /(?:^|[\s(])@([\p{L}\p{M}'-]*(?: [\p{L}\p{M}'-]+)?)$/u.exec(text)?.[1];
