import { useQuery } from "@tanstack/react-query";
import { useCompanyCurrency } from "../../../api/hooks";
import { type Report, useReport } from "../../../api/lists";
import type { Field, Money } from "../../../api/types";
import { type Gazetteer, type Point, parseGazetteer } from "./cities";

// A Place is a city with the count and totals of its records.
export interface Place {
  city: string;
  country: string;
  count: number;
  sums: unknown[]; // one for each currency
  weight: number; // record count or summed amount; determines the marker size and sort order
  coordinates?: Point;
}

const useGazetteer = () =>
  useQuery({
    queryKey: ["gazetteer"],
    queryFn: async () => parseGazetteer((await import("virtual:gazetteer")).default),
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: Number.POSITIVE_INFINITY,
  }).data;

// usePlaces groups a list's records by city and returns the places, sorted by descending weight.
export function usePlaces(entity: string, field: Field, filter: string, measureField?: Field) {
  const locate = useGazetteer();
  const currency = useCompanyCurrency();
  const report = useReport({
    entity,
    filter,
    group: `${field.name}.city,${field.name}.country`,
    measure: measureField ? `count,sum(${measureField.name}) as total` : "count",
    ...(measureField?.money && currency && { currency }),
  });
  const unrated = report.data?.missing_rates?.map((m) => m.currency);
  return { error: report.error, unrated, places: report.data && locate ? placesOf(report.data, locate) : undefined };
}

const amount = (sum: unknown) => Number(typeof sum === "object" && sum ? (sum as Money).amount : (sum ?? 0));

function placesOf(report: Report, locate: Gazetteer): Place[] {
  const columnIndex = (name: string) => report.columns.findIndex((c) => c.name === name);
  const [countColumn, totalColumn] = [columnIndex("count"), columnIndex("total")];
  const places = new Map<string, Place>();
  for (const row of report.rows) {
    const [city, country] = [String(row[0] ?? ""), String(row[1] ?? "")];
    const place = places.get(`${city}\n${country}`) ?? { city, country, count: 0, sums: [], weight: 0 };
    place.count += Number(row[countColumn]);
    const total = totalColumn < 0 ? undefined : row[totalColumn];
    if (total) place.sums.push(total);
    place.weight = totalColumn < 0 ? place.count : place.weight + amount(total);
    place.coordinates = city ? locate(city, country) : undefined;
    places.set(`${city}\n${country}`, place);
  }
  return [...places.values()].sort((a, b) => b.weight - a.weight);
}
