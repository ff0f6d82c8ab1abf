import { expect, test } from "vitest";
import { returnable, spread, uncredited } from "./returns";

const item = (id: string, fields: object) => ({ id, entity: "", etag: "", ...fields });
const line = (id: string, product: string, quantity: string, shipped?: string) =>
  item(id, { product: { id: product }, quantity, shipped });
const lines = [line("a", "bolt", "33", "20"), line("b", "bolt", "5", "5"), line("c", "nut", "2")];

test.each([
  ["confirmed", [], { a: 20, b: 5, c: 0 }],
  ["confirmed", [line("r", "bolt", "21.1")], { a: 0, b: 3.9, c: 0 }],
  ["shipped", [line("r", "nut", "1")], { a: 33, b: 5, c: 1 }],
])("a %s order with the returns %j can take back %j", (status, returned, want) => {
  expect(returnable(item("o", { status }), lines, returned)).toEqual(want);
});

test("a return is spread over the invoices that billed it, less what is credited", () => {
  const [returned, billed] = [[line("r", "bolt", "15")], [line("a", "bolt", "10"), line("b", "bolt", "11")]];
  expect(spread(uncredited(returned, []), billed, (l) => Number(l.quantity))).toEqual({ a: 10, b: 5 });
  expect(uncredited(returned, [line("c", "bolt", "10")])).toMatchObject([{ id: "r", quantity: 5 }]);
  expect(uncredited(returned, [line("c", "bolt", "10"), line("d", "bolt", "5")])).toEqual([]);
});
