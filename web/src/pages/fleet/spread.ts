export type Point = [x: number, y: number];

// spreadApart moves points just far enough that no two are closer than minDistance.
export function spreadApart(points: Point[], minDistance: number): Point[] {
  const out = points.map(([x, y]): Point => [x, y]);
  for (let round = 0; round < 60; round++) {
    let moved = false;
    for (const [i, a] of out.entries()) {
      for (const b of out.slice(i + 1)) {
        const [dx, dy] = [b[0] - a[0], b[1] - a[1]];
        const distance = Math.hypot(dx, dy);
        if (distance >= minDistance - 0.01) continue;
        const [ux, uy] = distance > 0.001 ? [dx / distance, dy / distance] : [Math.cos(i), Math.sin(i)];
        const displacement = (minDistance - distance) / 2;
        a[0] -= ux * displacement;
        a[1] -= uy * displacement;
        b[0] += ux * displacement;
        b[1] += uy * displacement;
        moved = true;
      }
    }
    if (!moved) break;
  }
  return out;
}
