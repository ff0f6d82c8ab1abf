import type { Item } from "../../api/types";

export const productOf = (line: Item) => (line.product as { id: string } | undefined)?.id;

export const invoiceOf = (item: Item) => item.invoice as { id: string; title?: string };

const round = (n: number) => Number(n.toFixed(9));

// spread assigns the quantities of return lines to a document's lines of the same products, in order and up to each
// line's capacity. The result has a quantity for each line ID.
export function spread(returned: Item[], lines: Item[], capacity: (line: Item) => number): Record<string, number> {
  const left = new Map<string | undefined, number>();
  for (const line of returned) left.set(productOf(line), (left.get(productOf(line)) ?? 0) + Number(line.quantity));
  return Object.fromEntries(
    lines.map((line) => {
      const rest = left.get(productOf(line)) ?? 0;
      const taken = round(Math.max(0, Math.min(rest, capacity(line))));
      left.set(productOf(line), rest - taken);
      return [line.id, taken];
    }),
  );
}

// returnable returns, by line ID, how much of an order has shipped and is on none of its returns.
export function returnable(order: Item, lines: Item[], returned: Item[]): Record<string, number> {
  const allShipped = ["shipped", "delivered", "invoiced"].includes(String(order.status));
  const shipped = (line: Item) => Math.max(0, Number(line.shipped ?? 0), allShipped ? Number(line.quantity) : 0);
  const taken = spread(returned, lines, shipped);
  return Object.fromEntries(lines.map((line) => [line.id, round(shipped(line) - (taken[line.id] ?? 0))]));
}

// uncredited returns the lines of a return that its credit notes do not cover, with the quantities that are left.
export function uncredited(returned: Item[], credited: Item[]): Item[] {
  const taken = spread(credited, returned, (line) => Number(line.quantity));
  return returned
    .map((line) => ({ ...line, quantity: round(Number(line.quantity) - (taken[line.id] ?? 0)) }))
    .filter((line) => line.quantity > 0);
}
