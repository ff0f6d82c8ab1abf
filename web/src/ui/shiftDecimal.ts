// shiftDecimal moves the decimal point of a numeric string without rounding. Shifting by 2 converts a
// fraction to a percentage.
export function shiftDecimal(number: string, places: number): string {
  const [, sign = "", integer = "0", fraction = ""] = /^(-?)(\d+)(?:\.(\d+))?$/.exec(number) ?? [];
  const digits = places > 0 ? integer + fraction.padEnd(places, "0") : integer.padStart(1 - places, "0") + fraction;
  const pointIndex = places > 0 ? integer.length + places : Math.max(integer.length, 1 - places) + places;
  const [left, right] = [
    digits.slice(0, pointIndex).replace(/^0+(?=\d)/, ""),
    digits.slice(pointIndex).replace(/0+$/, ""),
  ];
  return sign + left + (right && `.${right}`);
}
