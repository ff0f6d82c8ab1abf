import { i18n } from "@lingui/core";

const units = ["byte", "kilobyte", "megabyte"];

// formatSize formats a byte count in bytes, kB or MB.
export function formatSize(bytes: number): string {
  const unitIndex = bytes < 1000 ? 0 : bytes < 1e6 ? 1 : 2;
  return new Intl.NumberFormat(i18n.locale, {
    style: "unit",
    unit: units[unitIndex],
    unitDisplay: unitIndex === 0 ? "long" : "short",
    maximumFractionDigits: unitIndex === 2 ? 1 : 0,
  }).format(bytes / 1000 ** unitIndex);
}
