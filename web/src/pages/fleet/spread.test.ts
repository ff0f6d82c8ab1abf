import { expect, test } from "vitest";
import { type Point, spreadApart } from "./spread";

test("separates nearby points and leaves distant ones in place", () => {
  const points: Point[] = [
    [100, 100],
    [103, 100],
    [103, 100],
    [500, 300],
  ];
  const out = spreadApart(points, 20);
  expect(out[3]).toEqual([500, 300]);
  for (const [i, a] of out.entries()) {
    for (const b of out.slice(i + 1)) expect(Math.hypot(a[0] - b[0], a[1] - b[1])).toBeGreaterThan(19.9);
  }
  expect(points[0]).toEqual([100, 100]);
});
