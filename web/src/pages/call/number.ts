// numberIn reads the number in an address: telephone programs write it as it is, with a + that is no blank,
// or as a link of the kind tel:.
export function numberIn(search: string): string {
  const [, raw = ""] = /[?&]number=([^&]*)/.exec(search) ?? [];
  let number = raw;
  try {
    number = decodeURIComponent(raw);
  } catch {
    // a lone % is part of no number
  }
  return number
    .replace(/^"|"$/g, "")
    .replace(/^(tel|callto|sip):/i, "")
    .replace(/[;@].*$/, "")
    .trim();
}
