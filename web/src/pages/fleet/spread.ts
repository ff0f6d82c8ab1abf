import type { Point } from "./cities";

// spread moves points apart until no two are nearer than least, each as little as that takes.
export function spread(points: Point[], least: number): Point[] {
  const out = points.map(([x, y]): Point => [x, y]);
  for (let round = 0; round < 60; round++) {
    let moved = false;
    for (const [i, a] of out.entries()) {
      for (const b of out.slice(i + 1)) {
        const [dx, dy] = [b[0] - a[0], b[1] - a[1]];
        const apart = Math.hypot(dx, dy);
        if (apart >= least - 0.01) continue;
        const [ux, uy] = apart > 0.001 ? [dx / apart, dy / apart] : [Math.cos(i), Math.sin(i)];
        const push = (least - apart) / 2;
        a[0] -= ux * push;
        a[1] -= uy * push;
        b[0] += ux * push;
        b[1] += uy * push;
        moved = true;
      }
    }
    if (!moved) break;
  }
  return out;
}
