import { useQuery } from "@tanstack/react-query";
import { newID, type Op } from "../../api/records";
import { tryOut } from "../../api/trial";
import type { Item, Money } from "../../api/types";

// A Tax is what one rate is on, and what it comes to.
export interface Tax {
  rate: string; // percent
  on: Money;
  amount: Money;
}

const terms = ["currency", "discount", "tax_included"];
const counts = ["quantity", "unit_price", "discount", "tax_rate"];
const pick = (item: Item, names: string[]) =>
  Object.fromEntries(names.filter((name) => item[name] !== undefined).map((name) => [name, item[name]]));

const idOf = (link: unknown) => (typeof link === "object" ? (link as { id: string }).id : link);

const norm = (rate: unknown) => String(Number(rate));

// useTaxes parts a document's tax by rate, as the law wants to see it. The node reckons each part as it has
// reckoned the whole: as a document that has the lines of this rate only.
export function useTaxes(entity: string, item: Item | undefined, lines: Item[]): Tax[] {
  const rates = new Set(lines.filter((l) => l.tax_rate !== undefined).map((l) => norm(l.tax_rate)));
  const freight = item?.freight_tax_rate !== undefined ? norm(item.freight_tax_rate) : "";
  if (freight) rates.add(freight);
  const whole = lines.every((l) => l.tax_rate !== undefined) && (!item?.freight || freight);
  const plain = rates.size === 1 && whole; // all of the tax is of this rate
  const parts = useQuery({
    queryKey: ["trial", "taxes", entity, item?.id, item?.token],
    queryFn: async ({ signal }) => {
      const documents = new Map([...rates].map((rate) => [newID(), rate]));
      const whose = pick(item as Item, [
        "account",
        "invoice",
        "invoice_date",
        "quote_date",
        "order_date",
        "credit_date",
      ]);
      for (const name of ["account", "invoice"]) if (whose[name]) whose[name] = idOf(whose[name]);
      const ops = [...documents].flatMap(([id, rate]): Op[] => [
        {
          op: "create",
          entity,
          record: id,
          fields: {
            ...whose,
            ...pick(item as Item, rate === freight ? [...terms, "freight", "freight_tax_rate"] : terms),
          },
        },
        ...lines
          .filter((line) => line.tax_rate !== undefined && norm(line.tax_rate) === rate)
          .map(
            (line): Op => ({
              op: "create",
              entity: `${entity}_line`,
              fields: { [entity]: id, ...pick(line, line.unit_price === undefined ? [...counts, "amount"] : counts) },
            }),
          ),
      ]);
      const made = await tryOut(ops, signal);
      return made.flatMap((r): Tax[] => {
        const rate = documents.get(r.id);
        return rate === undefined ? [] : [taxOf(rate, r)];
      });
    },
    enabled: item !== undefined && rates.size > 0 && !plain,
    retry: false,
    staleTime: Number.POSITIVE_INFINITY,
  });
  if (!item || rates.size === 0 || !item.tax_amount) return [];
  const [only = ""] = rates;
  if (plain) return [taxOf(only, item)];
  return parts.data ?? [];
}

const moneyOf = (value: unknown): Money =>
  typeof value === "object" ? (value as Money) : { amount: String(value ?? "0"), currency: "" };

function taxOf(rate: string, document: Item): Tax {
  const amount = moneyOf(document.tax_amount);
  return { rate, on: less(moneyOf(document.total), amount), amount };
}

// less subtracts amounts of one currency and as many decimals.
export function less(a: Money, b: Money): Money {
  const digits = Math.max(...[a, b].map((m) => m.amount.split(".")[1]?.length ?? 0));
  const minor = (m: Money) => {
    const [whole = "0", part = ""] = m.amount.split(".");
    return BigInt(whole + part.padEnd(digits, "0"));
  };
  const left = minor(a) - minor(b);
  const text = (left < 0n ? -left : left).toString().padStart(digits + 1, "0");
  const at = text.length - digits;
  return {
    currency: a.currency,
    amount: `${left < 0n ? "-" : ""}${text.slice(0, at)}${digits ? `.${text.slice(at)}` : ""}`,
  };
}
