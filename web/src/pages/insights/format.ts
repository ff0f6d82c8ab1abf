import { numberFormat } from "../../ui/format";

type Optional = number | null | undefined;

const format = (n: Optional, options: Intl.NumberFormatOptions) =>
  typeof n === "number" ? numberFormat(options).format(n) : "–";

export const formatNumber = (n: Optional, decimals = 0) => format(n, { maximumFractionDigits: decimals });

// formatPercent formats a fraction: 0.25 is 25%.
export const formatPercent = (n: Optional, decimals = 0) =>
  format(n, { style: "percent", maximumFractionDigits: decimals });

// formatAmount rounds to whole units, because cents mean nothing in an estimate.
export const formatAmount = (n: Optional, currency?: string) =>
  format(n, { maximumFractionDigits: 0, signDisplay: "negative", ...(currency && { style: "currency", currency }) });
