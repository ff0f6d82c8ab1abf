import { feature } from "topojson-client";
import type { GeometryCollection, Topology } from "topojson-specification";
import atlas from "world-atlas/countries-110m.json";

const world = atlas as unknown as Topology<{ countries: GeometryCollection<{ name: string }> }>;

export const countries = feature(world, world.objects.countries).features;

const normalize = (name: string) =>
  name
    .normalize("NFD")
    .replace(/\p{M}|[^\p{L}]/gu, "")
    .toLowerCase();

// Country names that the atlas spells differently.
const aliases: Record<string, string> = {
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

const indexByName = new Map(countries.map((c, i) => [normalize(c.properties.name), i]));
for (const [name, atlasName] of Object.entries(aliases))
  indexByName.set(normalize(name), indexByName.get(normalize(atlasName)) ?? -1);

const regionNames = new Intl.DisplayNames("en", { type: "region" });

// countryIndex returns the index in countries for a two-letter code or an English name, or -1.
export function countryIndex(text: string): number {
  const name = /^[A-Za-z]{2}$/.test(text) ? (regionNames.of(text.toUpperCase()) ?? text) : text;
  return indexByName.get(normalize(name)) ?? indexByName.get(normalize(text)) ?? -1;
}
