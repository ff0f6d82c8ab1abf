import { feature } from "topojson-client";
import type { GeometryCollection, Topology } from "topojson-specification";
import atlas from "world-atlas/countries-110m.json";

const world = atlas as unknown as Topology<{ countries: GeometryCollection<{ name: string }> }>;

export const countries = feature(world, world.objects.countries).features;

const key = (name: string) =>
  name
    .normalize("NFD")
    .replace(/\p{M}|[^\p{L}]/gu, "")
    .toLowerCase();

// Names that the atlas writes otherwise.
const others: Record<string, string> = {
  UnitedStates: "United States of America",
  USA: "United States of America",
  UK: "United Kingdom",
  CzechRepublic: "Czechia",
  BosniaHerzegovina: "Bosnia and Herz.",
  DominicanRepublic: "Dominican Rep.",
  NorthMacedonia: "Macedonia",
  Türkiye: "Turkey",
  MyanmarBurma: "Myanmar",
  CongoKinshasa: "Dem. Rep. Congo",
  CongoBrazzaville: "Congo",
  CentralAfricanRepublic: "Central African Rep.",
  SouthSudan: "S. Sudan",
  EquatorialGuinea: "Eq. Guinea",
  CôtedIvoire: "Côte d'Ivoire",
  SolomonIslands: "Solomon Is.",
};

const places = new Map(countries.map((c, i) => [key(c.properties.name), i]));
for (const [name, meant] of Object.entries(others)) places.set(key(name), places.get(key(meant)) ?? -1);

const names = new Intl.DisplayNames("en", { type: "region" });

// placeOf returns which of the countries a text names: a code of two letters, or an English name.
export function placeOf(text: string): number {
  const name = /^[A-Za-z]{2}$/.test(text) ? (names.of(text.toUpperCase()) ?? text) : text;
  return places.get(key(name)) ?? places.get(key(text)) ?? -1;
}
