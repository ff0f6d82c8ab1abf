import { geoNaturalEarth1, geoPath } from "d3-geo";
import { feature } from "topojson-client";
import type { GeometryCollection, Topology } from "topojson-specification";
import { type Point, spreadApart } from "./spread";

// Load the coastlines as a separate chunk, because few pages need them.
const { default: atlas } = await import("world-atlas/land-110m.json");
const world = atlas as unknown as Topology<{ land: GeometryCollection }>;
const land = feature(world, world.objects.land);

export const [width, height] = [960, 395]; // the height crops Antarctica
const projection = geoNaturalEarth1().fitSize([width, 460], land);
export const coastlines = geoPath(projection)(land) ?? "";

interface Coordinates {
  latitude?: number;
  longitude?: number;
}

export interface PlacedMarker<T> {
  node: T;
  city: Point; // position of the city, in map coordinates
  position: Point; // position of the marker, which may be moved off the city to avoid overlapping another
}

// placeMarkers positions the nodes whose city is known, keeping markers at least minDistance apart.
export function placeMarkers<T extends Coordinates>(nodes: T[], minDistance: number): PlacedMarker<T>[] {
  const located = nodes.flatMap((node) => {
    const { longitude = 0, latitude = 0 } = node;
    const position = (longitude || latitude) && projection([longitude, latitude]);
    return position ? [{ node, city: position as Point }] : [];
  });
  const position = spreadApart(
    located.map((marker) => marker.city),
    minDistance,
  );
  return located.map((marker, i) => ({ ...marker, position: position[i] ?? marker.city }));
}

export const maxZoom = 16;

// fitView returns the center of the nodes' cities, and the largest zoom, a power of 2, that shows them with a margin.
export function fitView(nodes: Coordinates[]): { center: Point; zoom: number } {
  const cities = placeMarkers(nodes, 0).map((marker) => marker.city);
  if (cities.length === 0) return { center: [width / 2, height / 2], zoom: 1 };
  const [xs, ys] = [cities.map(([x]) => x), cities.map(([, y]) => y)];
  const [left, right, top, bottom] = [Math.min(...xs), Math.max(...xs), Math.min(...ys), Math.max(...ys)];
  const share = Math.max((right - left) / width, (bottom - top) / height);
  let zoom = maxZoom;
  while (zoom > 1 && share * zoom > 0.8) zoom /= 2;
  return { center: [(left + right) / 2, (top + bottom) / 2], zoom };
}
