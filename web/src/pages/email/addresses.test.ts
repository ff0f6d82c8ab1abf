import { expect, test } from "vitest";
import { formatAddress, splitAddresses } from "./addresses";

test("a name cannot add a recipient", () => {
  const address = formatAddress('Ng", eve@example.com, "Al', "al@example.com");
  expect(splitAddresses(`a@example.com; ${address},, Bo <b@example.com>`)).toEqual([
    "a@example.com",
    address,
    "Bo <b@example.com>",
  ]);
});
