const plain = (text: string) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();
const wordsOf = (text: string): string[] => plain(text).match(/[\p{L}\p{N}]+/gu) ?? [];

// matching keeps the choices of which some word begins with each word that was typed; marks above
// letters do not matter.
export function matching<T extends { label: string }>(choices: T[], typed: string): T[] {
  const wanted = wordsOf(typed);
  return choices.filter((c) => {
    const words = wordsOf(c.label);
    return wanted.every((w) => words.some((word) => word.startsWith(w)));
  });
}
