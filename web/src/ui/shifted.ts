// shifted moves the decimal mark of a number's text: by 2 it makes percent of a fraction, exactly.
export function shifted(number: string, by: number): string {
  const [, sign = "", whole = "0", part = ""] = /^(-?)(\d+)(?:\.(\d+))?$/.exec(number) ?? [];
  const digits = by > 0 ? whole + part.padEnd(by, "0") : whole.padStart(1 - by, "0") + part;
  const at = by > 0 ? whole.length + by : Math.max(whole.length, 1 - by) + by;
  const [left, right] = [digits.slice(0, at).replace(/^0+(?=\d)/, ""), digits.slice(at).replace(/0+$/, "")];
  return sign + left + (right && `.${right}`);
}
