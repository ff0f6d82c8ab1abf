import { geoNaturalEarth1, geoPath } from "d3-geo";
import { countries, placeOf } from "./countries";
import { named, numberOf, type Row, type Shape, written } from "./shape";

const [width, height] = [960, 440];
const shown = countries.filter((c) => c.properties.name !== "Antarctica");
const projection = geoNaturalEarth1().fitSize([width, height], { type: "FeatureCollection", features: shown });
const outline = geoPath(projection);
const outlines = countries.map((c) => outline(c) ?? "");

// CountryMap colours countries by the first measure. The table below says the same.
export default function CountryMap({ shape, onOpen }: { shape: Shape; onOpen: (row: Row) => void }) {
  const of = new Map<number, Row>();
  for (const row of shape.rows) {
    const place = placeOf(String(row.groups[0] ?? ""));
    if (place >= 0 && !of.has(place)) of.set(place, row);
  }
  const most = Math.max(...[...of.values()].map((r) => numberOf(r.values[0])), 1);
  const [group, measure] = [shape.groups[0], shape.measures[0]];
  return (
    <svg viewBox={`0 0 ${width} ${height}`} width="100%" aria-hidden="true">
      {countries.map((country, i) => {
        const row = of.get(i);
        if (!shown.includes(country)) return null;
        if (!row || !group || !measure) {
          return <path key={country.properties.name} d={outlines[i]} fill="var(--mantine-color-default-border)" />;
        }
        return (
          // biome-ignore lint/a11y/noStaticElementInteractions: the table has links for the keyboard
          <path
            key={country.properties.name}
            d={outlines[i]}
            fill="var(--mantine-primary-color-filled)"
            fillOpacity={0.35 + (0.65 * numberOf(row.values[0])) / most}
            stroke="var(--mantine-color-body)"
            cursor="pointer"
            onClick={() => onOpen(row)}
          >
            <title>{`${named(group, row.groups[0])}: ${written(measure, row.values[0])}`}</title>
          </path>
        );
      })}
    </svg>
  );
}
