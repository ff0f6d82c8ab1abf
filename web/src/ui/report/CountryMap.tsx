import { geoNaturalEarth1, geoPath } from "d3-geo";
import { countries, countryIndex } from "./countries";
import { formatValue, groupLabel, numberOf, type Row, type Shape } from "./shape";

const [width, height] = [960, 440];
const visibleCountries = countries.filter((c) => c.properties.name !== "Antarctica");
const projection = geoNaturalEarth1().fitSize([width, height], {
  type: "FeatureCollection",
  features: visibleCountries,
});
const toSvgPath = geoPath(projection);
const outlines = countries.map((c) => toSvgPath(c) ?? "");

// CountryMap shades countries by the first measure. The table below it shows the same data.
export default function CountryMap({ shape, onOpen }: { shape: Shape; onOpen: (row: Row) => void }) {
  const rowByCountry = new Map<number, Row>();
  for (const row of shape.rows) {
    const index = countryIndex(String(row.groups[0] ?? ""));
    if (index >= 0 && !rowByCountry.has(index)) rowByCountry.set(index, row);
  }
  const max = Math.max(...[...rowByCountry.values()].map((r) => numberOf(r.values[0])), 1);
  const [group, measure] = [shape.groups[0], shape.measures[0]];
  return (
    <svg viewBox={`0 0 ${width} ${height}`} width="100%" aria-hidden="true">
      {countries.map((country, i) => {
        const row = rowByCountry.get(i);
        if (!visibleCountries.includes(country)) return null;
        if (!row || !group || !measure) {
          return <path key={country.properties.name} d={outlines[i]} fill="var(--mantine-color-default-border)" />;
        }
        return (
          // biome-ignore lint/a11y/noStaticElementInteractions: the table has links for the keyboard
          <path
            key={country.properties.name}
            d={outlines[i]}
            fill="var(--mantine-primary-color-filled)"
            fillOpacity={0.35 + (0.65 * numberOf(row.values[0])) / max}
            stroke="var(--mantine-color-body)"
            cursor="pointer"
            onClick={() => onOpen(row)}
          >
            <title>{`${groupLabel(group, row.groups[0])}: ${formatValue(measure, row.values[0])}`}</title>
          </path>
        );
      })}
    </svg>
  );
}
