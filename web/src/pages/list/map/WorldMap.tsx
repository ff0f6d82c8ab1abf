import { i18n } from "@lingui/core";
import { ActionIcon } from "@mantine/core";
import { geoNaturalEarth1, geoPath } from "d3-geo";
import { type KeyboardEvent, type PointerEvent, useEffect, useRef, useState } from "react";
import { feature } from "topojson-client";
import type { GeometryCollection, Topology } from "topojson-specification";
import { numberLocale } from "../../../ui/format";
import classes from "./map.module.css";
import type { Place } from "./places";

// The country outlines are a separate chunk, because few pages need them.
const { default: atlas } = await import("world-atlas/countries-110m.json");
const world = atlas as unknown as Topology<{ countries: GeometryCollection }>;
const countries = feature(world, world.objects.countries);
const [width, height] = [960, 500];
const projection = geoNaturalEarth1().fitSize([width, height], countries);
const land = geoPath(projection)(countries) ?? "";

// A Viewport is the visible part of the map: its top left corner and zoom factor.
interface Viewport {
  x: number;
  y: number;
  zoom: number;
}

const fullView: Viewport = { x: 0, y: 0, zoom: 1 };

const clamp = ({ x, y, zoom }: Viewport): Viewport => ({
  x: Math.min(Math.max(x, 0), width - width / zoom),
  y: Math.min(Math.max(y, 0), height - height / zoom),
  zoom,
});

// zoomAt zooms the map around a fixed point.
function zoomAt(view: Viewport, factor: number, [px, py]: [number, number]): Viewport {
  const zoom = Math.min(Math.max(view.zoom * factor, 1), 60);
  const scale = view.zoom / zoom;
  return clamp({ x: px - (px - view.x) * scale, y: py - (py - view.y) * scale, zoom });
}

interface Props {
  places: Place[];
  selected?: Place;
  onSelect: (place: Place) => void;
}

// WorldMap shows places as markers sized by weight. It supports mouse, touch and keyboard; the list beside
// it shows the same data.
export function WorldMap({ places, selected, onSelect }: Props) {
  const svg = useRef<SVGSVGElement>(null);
  const [viewport, setViewport] = useState(() => fitViewport(places));
  const { x, y, zoom } = viewport;
  const pointers = useRef(new Map<number, [number, number]>());
  const toMapPoint = (clientX: number, clientY: number): [number, number] => {
    const matrix = svg.current?.getScreenCTM()?.inverse();
    const point = new DOMPoint(clientX, clientY).matrixTransform(matrix);
    return [point.x, point.y];
  };
  useEffect(() => {
    const element = svg.current;
    const onWheel = (event: WheelEvent) => {
      event.preventDefault(); // React's onWheel is passive and could not prevent scrolling
      const point = toMapPoint(event.clientX, event.clientY);
      setViewport((view) => zoomAt(view, Math.exp(-event.deltaY / 400), point));
    };
    element?.addEventListener("wheel", onWheel, { passive: false });
    return () => element?.removeEventListener("wheel", onWheel);
  });
  const onPointerMove = (event: PointerEvent) => {
    const previousPosition = pointers.current.get(event.pointerId);
    if (!previousPosition) return;
    const otherPointer = [...pointers.current].find(([id]) => id !== event.pointerId)?.[1];
    const position: [number, number] = [event.clientX, event.clientY];
    pointers.current.set(event.pointerId, position);
    if (otherPointer) {
      const distanceToOther = (p: [number, number]) => Math.hypot(p[0] - otherPointer[0], p[1] - otherPointer[1]) || 1;
      const middle = toMapPoint((position[0] + otherPointer[0]) / 2, (position[1] + otherPointer[1]) / 2);
      setViewport((view) => zoomAt(view, distanceToOther(position) / distanceToOther(previousPosition), middle));
      return;
    }
    const [from, to] = [toMapPoint(...previousPosition), toMapPoint(...position)];
    setViewport((view) => clamp({ ...view, x: view.x - (to[0] - from[0]), y: view.y - (to[1] - from[1]) }));
  };
  const center: [number, number] = [x + width / zoom / 2, y + height / zoom / 2];
  const step = width / zoom / 8;
  const onKeyDown = (event: KeyboardEvent) => {
    const viewportByKey: Record<string, Viewport> = {
      ArrowLeft: { x: x - step, y, zoom },
      ArrowRight: { x: x + step, y, zoom },
      ArrowUp: { x, y: y - step, zoom },
      ArrowDown: { x, y: y + step, zoom },
      "+": zoomAt(viewport, 1.6, center),
      "-": zoomAt(viewport, 1 / 1.6, center),
      "0": fullView,
    };
    const to = viewportByKey[event.key];
    if (!to) return;
    event.preventDefault();
    setViewport(clamp(to));
  };
  const maxWeight = Math.max(...places.map((p) => p.weight), 1);
  return (
    <div className={classes.map}>
      <svg
        ref={svg}
        viewBox={`${x} ${y} ${width / zoom} ${height / zoom}`}
        role="application"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the map can be panned with the keyboard
        tabIndex={0}
        aria-label={i18n.t("Map. Use the arrow keys to pan, and plus and minus to zoom. The list shows the same data.")}
        onKeyDown={onKeyDown}
        onPointerDown={(e) => pointers.current.set(e.pointerId, [e.clientX, e.clientY])}
        onPointerMove={onPointerMove}
        onPointerUp={(e) => pointers.current.delete(e.pointerId)}
        onPointerLeave={(e) => pointers.current.delete(e.pointerId)}
      >
        <path d={land} className={classes.land} />
        {places.map((place) => {
          const [cx, cy] = (place.coordinates && projection(place.coordinates)) ?? [0, 0];
          return (
            // biome-ignore lint/a11y/noStaticElementInteractions: the list beside the map is the keyboard alternative
            <circle
              key={`${place.city} ${place.country}`}
              cx={cx}
              cy={cy}
              r={(3 + 19 * Math.sqrt(Math.max(place.weight, 0) / maxWeight)) / zoom}
              className={classes.spot}
              data-chosen={place === selected || undefined}
              onClick={() => onSelect(place)}
            >
              <title>{`${place.city}: ${place.count.toLocaleString(numberLocale())}`}</title>
            </circle>
          );
        })}
      </svg>
      <div className={classes.zoom}>
        <ActionIcon
          variant="default"
          aria-label={i18n.t("Zoom in")}
          onClick={() => setViewport(zoomAt(viewport, 2, center))}
        >
          +
        </ActionIcon>
        <ActionIcon
          variant="default"
          aria-label={i18n.t("Zoom out")}
          onClick={() => setViewport(zoomAt(viewport, 0.5, center))}
        >
          −
        </ActionIcon>
        <ActionIcon variant="default" aria-label={i18n.t("Show world map")} onClick={() => setViewport(fullView)}>
          ⌂
        </ActionIcon>
      </div>
    </div>
  );
}

// fitViewport returns the viewport that contains all places.
function fitViewport(places: Place[]): Viewport {
  const points = places.flatMap((p): [number, number][] =>
    p.coordinates ? [projection(p.coordinates) ?? [0, 0]] : [],
  );
  if (points.length === 0) return fullView;
  const [xs, ys] = [points.map((p) => p[0]), points.map((p) => p[1])];
  const [left, right, top, bottom] = [Math.min(...xs), Math.max(...xs), Math.min(...ys), Math.max(...ys)];
  const zoom = Math.min(width / (right - left + 60), height / (bottom - top + 60), 12);
  return clamp({
    x: (left + right - width / Math.max(zoom, 1)) / 2,
    y: (top + bottom - height / Math.max(zoom, 1)) / 2,
    zoom: Math.max(zoom, 1),
  });
}
