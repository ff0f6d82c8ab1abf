import formats from "virtual:phone-formats";

// groupDigits formats an E.164 number as is usual in its country. A number that fits no format is unchanged.
export function groupDigits(number: string): string {
  const code = [2, 3, 4].map((end) => number.slice(1, end)).find((prefix) => prefix in formats) ?? "";
  const national = number.slice(1 + code.length);
  const [, pattern, replacement = ""] =
    formats[code]?.find(
      ([leading, all]) => new RegExp(`^(?:${leading})`).test(national) && new RegExp(`^${all}$`).test(national),
    ) ?? [];
  return pattern ? `+${code} ${national.replace(new RegExp(pattern), replacement)}` : number;
}
