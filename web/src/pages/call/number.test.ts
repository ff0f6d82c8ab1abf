import { expect, test } from "vitest";
import { parsePhoneNumber } from "./number";

test.each([
  ["?number=%2802%29+7010+4455", "(02) 7010 4455"],
  ["?number=+61491570472", "+61491570472"],
  ["?a=1&number=%2B61%20491%20570%20472", "+61 491 570 472"],
  ["?number=tel:%2B351-21-000", "+351-21-000"],
  ["?number=sip:0255501947@pbx.example", "0255501947"],
  ["?number=%", "%"],
  ["", ""],
])("parses %s as %s", (search, number) => {
  expect(parsePhoneNumber(search)).toBe(number);
});
