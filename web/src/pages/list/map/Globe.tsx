import { i18n } from "@lingui/core";
import { ActionIcon } from "@mantine/core";
import { geoNaturalEarth1, geoPath } from "d3-geo";
import { type KeyboardEvent, type PointerEvent, useEffect, useRef, useState } from "react";
import { feature } from "topojson-client";
import type { GeometryCollection, Topology } from "topojson-specification";
import classes from "./map.module.css";
import type { Place } from "./places";

// The outlines are a file of their own, that few pages need.
const { default: atlas } = await import("world-atlas/countries-110m.json");
const world = atlas as unknown as Topology<{ countries: GeometryCollection }>;
const countries = feature(world, world.objects.countries);
const [width, height] = [960, 500];
const projection = geoNaturalEarth1().fitSize([width, height], countries);
const land = geoPath(projection)(countries) ?? "";

// A Window is which part of the map is seen: the point at its corner, and how many times larger than whole.
interface Window {
  x: number;
  y: number;
  zoom: number;
}

const whole: Window = { x: 0, y: 0, zoom: 1 };

const within = ({ x, y, zoom }: Window): Window => ({
  x: Math.min(Math.max(x, 0), width - width / zoom),
  y: Math.min(Math.max(y, 0), height - height / zoom),
  zoom,
});

// zoomed makes the map larger around a point that stays where it is.
export function zoomed(w: Window, by: number, [px, py]: [number, number]): Window {
  const zoom = Math.min(Math.max(w.zoom * by, 1), 60);
  const still = w.zoom / zoom;
  return within({ x: px - (px - w.x) * still, y: py - (py - w.y) * still, zoom });
}

interface Props {
  places: Place[];
  chosen?: Place;
  onChoose: (place: Place) => void;
}

// Globe shows places as large as their weight. It is moved by mouse, touch and keyboard; the list
// beside it says the same.
export function Globe({ places, chosen, onChoose }: Props) {
  const svg = useRef<SVGSVGElement>(null);
  const [window, setWindow] = useState(() => around(places));
  const { x, y, zoom } = window;
  const pointers = useRef(new Map<number, [number, number]>());
  const pointOf = (clientX: number, clientY: number): [number, number] => {
    const matrix = svg.current?.getScreenCTM()?.inverse();
    const at = new DOMPoint(clientX, clientY).matrixTransform(matrix);
    return [at.x, at.y];
  };
  useEffect(() => {
    const element = svg.current;
    const wheel = (event: WheelEvent) => {
      event.preventDefault(); // which React cannot
      const at = pointOf(event.clientX, event.clientY);
      setWindow((w) => zoomed(w, Math.exp(-event.deltaY / 400), at));
    };
    element?.addEventListener("wheel", wheel, { passive: false });
    return () => element?.removeEventListener("wheel", wheel);
  });
  const drag = (event: PointerEvent) => {
    const before = pointers.current.get(event.pointerId);
    if (!before) return;
    const other = [...pointers.current].find(([id]) => id !== event.pointerId)?.[1];
    const now: [number, number] = [event.clientX, event.clientY];
    pointers.current.set(event.pointerId, now);
    if (other) {
      const apart = (p: [number, number]) => Math.hypot(p[0] - other[0], p[1] - other[1]) || 1;
      const middle = pointOf((now[0] + other[0]) / 2, (now[1] + other[1]) / 2);
      setWindow((w) => zoomed(w, apart(now) / apart(before), middle));
      return;
    }
    const [from, to] = [pointOf(...before), pointOf(...now)];
    setWindow((w) => within({ ...w, x: w.x - (to[0] - from[0]), y: w.y - (to[1] - from[1]) }));
  };
  const centre: [number, number] = [x + width / zoom / 2, y + height / zoom / 2];
  const step = width / zoom / 8;
  const press = (event: KeyboardEvent) => {
    const moves: Record<string, Window> = {
      ArrowLeft: { x: x - step, y, zoom },
      ArrowRight: { x: x + step, y, zoom },
      ArrowUp: { x, y: y - step, zoom },
      ArrowDown: { x, y: y + step, zoom },
      "+": zoomed(window, 1.6, centre),
      "-": zoomed(window, 1 / 1.6, centre),
      "0": whole,
    };
    const to = moves[event.key];
    if (!to) return;
    event.preventDefault();
    setWindow(within(to));
  };
  const most = Math.max(...places.map((p) => p.weight), 1);
  return (
    <div className={classes.map}>
      <svg
        ref={svg}
        viewBox={`${x} ${y} ${width / zoom} ${height / zoom}`}
        role="application"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the map is moved by keyboard
        tabIndex={0}
        aria-label={i18n.t("Map. Arrows move it, plus and minus make it larger and smaller. The list says the same.")}
        onKeyDown={press}
        onPointerDown={(e) => pointers.current.set(e.pointerId, [e.clientX, e.clientY])}
        onPointerMove={drag}
        onPointerUp={(e) => pointers.current.delete(e.pointerId)}
        onPointerLeave={(e) => pointers.current.delete(e.pointerId)}
      >
        <path d={land} className={classes.land} />
        {places.map((place) => {
          const [cx, cy] = (place.at && projection(place.at)) ?? [0, 0];
          return (
            // biome-ignore lint/a11y/noStaticElementInteractions: the list beside the map does the same
            <circle
              key={`${place.city} ${place.country}`}
              cx={cx}
              cy={cy}
              r={(3 + 19 * Math.sqrt(Math.max(place.weight, 0) / most)) / zoom}
              className={classes.spot}
              data-chosen={place === chosen || undefined}
              onClick={() => onChoose(place)}
            >
              <title>{`${place.city}: ${place.count.toLocaleString(i18n.locale)}`}</title>
            </circle>
          );
        })}
      </svg>
      <div className={classes.zoom}>
        <ActionIcon
          variant="default"
          aria-label={i18n.t("Larger")}
          onClick={() => setWindow(zoomed(window, 2, centre))}
        >
          +
        </ActionIcon>
        <ActionIcon
          variant="default"
          aria-label={i18n.t("Smaller")}
          onClick={() => setWindow(zoomed(window, 0.5, centre))}
        >
          −
        </ActionIcon>
        <ActionIcon variant="default" aria-label={i18n.t("The whole world")} onClick={() => setWindow(whole)}>
          ⌂
        </ActionIcon>
      </div>
    </div>
  );
}

// around is the part of the map that has all places in it.
function around(places: Place[]): Window {
  const points = places.flatMap((p): [number, number][] => (p.at ? [projection(p.at) ?? [0, 0]] : []));
  if (points.length === 0) return whole;
  const [xs, ys] = [points.map((p) => p[0]), points.map((p) => p[1])];
  const [left, right, top, bottom] = [Math.min(...xs), Math.max(...xs), Math.min(...ys), Math.max(...ys)];
  const zoom = Math.min(width / (right - left + 60), height / (bottom - top + 60), 12);
  return within({
    x: (left + right - width / Math.max(zoom, 1)) / 2,
    y: (top + bottom - height / Math.max(zoom, 1)) / 2,
    zoom: Math.max(zoom, 1),
  });
}
