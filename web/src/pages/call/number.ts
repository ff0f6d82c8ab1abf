// parsePhoneNumber extracts the phone number from a query string. Softphones may send it as a tel:,
// callto: or sip: URI. They may also leave it unescaped, so + stands for a space only after a digit.
export function parsePhoneNumber(search: string): string {
  const [, raw = ""] = /[?&]number=([^&]*)/.exec(search) ?? [];
  let number = raw;
  try {
    number = decodeURIComponent(raw);
  } catch {
    // Invalid percent-encoding: keep the raw value.
  }
  return number
    .replace(/^"|"$/g, "")
    .replace(/^(tel|callto|sip):/i, "")
    .replace(/[;@].*$/, "")
    .replace(/(?<=\d.*)\+/g, " ")
    .trim();
}
