import { geoNaturalEarth1, geoPath } from "d3-geo";
import { feature } from "topojson-client";
import type { GeometryCollection, Topology } from "topojson-specification";
import { type Point, place } from "./cities";
import { spread } from "./spread";

// The outlines are a file of their own, that few pages need.
const { default: atlas } = await import("world-atlas/land-110m.json");
const world = atlas as unknown as Topology<{ land: GeometryCollection }>;
const land = feature(world, world.objects.land);

export const [width, height] = [960, 395]; // without Antarctica
const projection = geoNaturalEarth1().fitSize([width, 460], land);
export const coasts = geoPath(projection)(land) ?? "";

export interface Placed<T> {
  node: T;
  city: Point; // where it is, and
  at: Point; // where it is drawn
}

// placed puts those on the map whose city is known; those of near cities side by side, that far apart.
export function placed<T extends { city?: string }>(nodes: T[], apart: number): Placed<T>[] {
  const known = nodes.flatMap((node) => {
    const city = place(node.city);
    const at = city && projection(city);
    return at ? [{ node, city: at as Point }] : [];
  });
  const at = spread(
    known.map((k) => k.city),
    apart,
  );
  return known.map((k, i) => ({ ...k, at: at[i] ?? k.city }));
}
