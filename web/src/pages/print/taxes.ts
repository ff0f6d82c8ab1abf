import { useQuery } from "@tanstack/react-query";
import { previewMutation } from "../../api/preview";
import { newID, type Op } from "../../api/records";
import type { Item, Money } from "../../api/types";

// Tax is the taxable amount and the tax for one rate.
export interface Tax {
  rate: string; // percent
  taxableAmount: Money;
  amount: Money;
}

const documentFields = ["currency", "discount", "tax_included"];
const lineFields = ["quantity", "unit_price", "discount", "tax_rate"];
const pick = (item: Item, names: string[]) =>
  Object.fromEntries(names.filter((name) => item[name] !== undefined).map((name) => [name, item[name]]));

const idOf = (link: unknown) => (typeof link === "object" ? (link as { id: string }).id : link);

const normalizeRate = (rate: unknown) => String(Number(rate));

// useTaxes breaks down a document's tax by rate, as required by law. For each rate, it asks the server to
// preview a copy of the document that has only the lines with that rate. This way, the breakdown is
// calculated by the same code as the document's total.
export function useTaxes(entity: string, item: Item | undefined, lines: Item[]): Tax[] {
  const rates = new Set(lines.filter((l) => l.tax_rate !== undefined).map((l) => normalizeRate(l.tax_rate)));
  const freightRate = item?.freight_tax_rate !== undefined ? normalizeRate(item.freight_tax_rate) : "";
  if (freightRate) rates.add(freightRate);
  const allHaveRates = lines.every((l) => l.tax_rate !== undefined) && (!item?.freight || freightRate);
  const singleRate = rates.size === 1 && allHaveRates; // one rate applies to all lines and the freight
  const breakdown = useQuery({
    queryKey: ["trial", "taxes", entity, item?.id, item?.etag],
    queryFn: async ({ signal }) => {
      const ratesByPreviewID = new Map([...rates].map((rate) => [newID(), rate]));
      const header = pick(item as Item, [
        "account",
        "invoice",
        "invoice_date",
        "quote_date",
        "order_date",
        "credit_date",
      ]);
      for (const name of ["account", "invoice"]) if (header[name]) header[name] = idOf(header[name]);
      const ops = [...ratesByPreviewID].flatMap(([id, rate]): Op[] => [
        {
          op: "create",
          entity,
          record: id,
          fields: {
            ...header,
            ...pick(
              item as Item,
              rate === freightRate ? [...documentFields, "freight", "freight_tax_rate"] : documentFields,
            ),
          },
        },
        ...lines
          .filter((line) => line.tax_rate !== undefined && normalizeRate(line.tax_rate) === rate)
          .map(
            (line): Op => ({
              op: "create",
              entity: `${entity}_line`,
              fields: {
                [entity]: id,
                ...pick(line, line.unit_price === undefined ? [...lineFields, "amount"] : lineFields),
              },
            }),
          ),
      ]);
      const previewRecords = await previewMutation(ops, signal);
      return previewRecords.flatMap((r): Tax[] => {
        const rate = ratesByPreviewID.get(r.id);
        return rate === undefined ? [] : [taxOf(rate, r)];
      });
    },
    enabled: item !== undefined && rates.size > 0 && !singleRate,
    retry: false,
    staleTime: Number.POSITIVE_INFINITY,
  });
  if (!item || rates.size === 0 || !item.tax_amount) return [];
  const [firstRate = ""] = rates;
  if (singleRate) return [taxOf(firstRate, item)];
  return breakdown.data ?? [];
}

const moneyOf = (value: unknown): Money =>
  typeof value === "object" ? (value as Money) : { amount: String(value ?? "0"), currency: "" };

function taxOf(rate: string, document: Item): Tax {
  const amount = moneyOf(document.tax_amount);
  return { rate, taxableAmount: subtract(moneyOf(document.total), amount), amount };
}

// subtract returns a - b exactly. Both amounts must be in the same currency.
export function subtract(a: Money, b: Money): Money {
  const digits = Math.max(...[a, b].map((m) => m.amount.split(".")[1]?.length ?? 0));
  const toMinorUnits = (m: Money) => {
    const [units = "0", fraction = ""] = m.amount.split(".");
    return BigInt(units + fraction.padEnd(digits, "0"));
  };
  const difference = toMinorUnits(a) - toMinorUnits(b);
  const text = (difference < 0n ? -difference : difference).toString().padStart(digits + 1, "0");
  const point = text.length - digits;
  return {
    currency: a.currency,
    amount: `${difference < 0n ? "-" : ""}${text.slice(0, point)}${digits ? `.${text.slice(point)}` : ""}`,
  };
}
