import { expect, test } from "vitest";
import { fitView } from "./world";

const at = (latitude: number, longitude: number) => ({ latitude, longitude });
const [accra, tamale, london, sydney, lima] = [at(5.6, -0.2), at(9.4, -0.8), at(51.5, 0), at(-34, 151), at(-12, -77)];

test.each([
  ["no known city", [{}], 1],
  ["one site", [accra], 16],
  ["one country", [accra, tamale, {}], 16],
  ["north to south", [accra, london], 2],
  ["west to east", [lima, sydney], 1],
])("the map fits %s", (_, nodes, zoom) => {
  expect(fitView(nodes).zoom).toBe(zoom);
});
