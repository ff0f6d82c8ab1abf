import { useQuery } from "@tanstack/react-query";
import { type Report, useReport } from "../../../api/lists";
import type { Field, Money } from "../../../api/types";
import { type Gazetteer, gazetteerOf, type Point } from "./cities";

// A Place is a city with the records that are there.
export interface Place {
  city: string;
  country: string;
  count: number;
  sums: unknown[]; // one for each currency
  weight: number; // by which the places are compared
  at?: Point;
}

const useGazetteer = () =>
  useQuery({
    queryKey: ["gazetteer"],
    queryFn: async () => gazetteerOf((await import("virtual:gazetteer")).default),
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: Number.POSITIVE_INFINITY,
  }).data;

// usePlaces counts the records of a list by city, at the node. The largest come first.
export function usePlaces(entity: string, field: Field, filter: string, measured?: Field) {
  const at = useGazetteer();
  const report = useReport({
    entity,
    filter,
    group: `${field.name}.city,${field.name}.country`,
    measure: measured ? `count,sum(${measured.name}) as total` : "count",
  });
  return { error: report.error, places: report.data && at ? placesOf(report.data, at) : undefined };
}

const amount = (sum: unknown) => Number(typeof sum === "object" && sum ? (sum as Money).amount : (sum ?? 0));

export function placesOf(report: Report, at: Gazetteer): Place[] {
  const column = (name: string) => report.columns.findIndex((c) => c.name === name);
  const [counts, totals] = [column("count"), column("total")];
  const places = new Map<string, Place>();
  for (const row of report.rows) {
    const [city, country] = [String(row[0] ?? ""), String(row[1] ?? "")];
    const place = places.get(`${city}\n${country}`) ?? { city, country, count: 0, sums: [], weight: 0 };
    place.count += Number(row[counts]);
    const total = totals < 0 ? undefined : row[totals];
    if (total) place.sums.push(total);
    place.weight = totals < 0 ? place.count : place.weight + amount(total);
    place.at = city ? at(city, country) : undefined;
    places.set(`${city}\n${country}`, place);
  }
  return [...places.values()].sort((a, b) => b.weight - a.weight);
}
