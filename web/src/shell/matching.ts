const normalize = (text: string) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();
const wordsOf = (text: string): string[] => normalize(text).match(/[\p{L}\p{N}]+/gu) ?? [];

// filterByQuery returns the choices that match a query: each query word must be a prefix of a word in the
// choice's label or keywords, ignoring case and diacritics. Choices that match by label alone come first.
export function filterByQuery<T extends { label: string; keywords?: string }>(choices: T[], query: string): T[] {
  const prefixes = wordsOf(query);
  const matches = (text: string) => {
    const words = wordsOf(text);
    return prefixes.every((prefix) => words.some((word) => word.startsWith(prefix)));
  };
  const byLabel = choices.filter((c) => matches(c.label));
  const byKeyword = choices.filter((c) => c.keywords && !matches(c.label) && matches(`${c.label} ${c.keywords}`));
  return [...byLabel, ...byKeyword];
}
