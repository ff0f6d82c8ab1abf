export type Point = [longitude: number, latitude: number];

const normalizeName = (name: string) =>
  name
    .normalize("NFD")
    .replace(/[\p{M}\s'’.-]/gu, "")
    .toLowerCase();

// Alternative names of cities, mostly local names where GeoNames uses the English one.
const cityAliases: Record<string, string> = {
  "Munich DE": "München",
  "Vienna AT": "Wien",
  "Prague CZ": "Praha",
  "Rome IT": "Roma",
  "Milan IT": "Milano",
  "Turin IT": "Torino",
  "Naples IT": "Napoli",
  "Venice IT": "Venezia",
  "Florence IT": "Firenze",
  "Genoa IT": "Genova",
  "Lisbon PT": "Lisboa",
  "Brussels BE": "Bruxelles",
  "Antwerp BE": "Antwerpen",
  "Copenhagen DK": "København",
  "Gothenburg SE": "Göteborg",
  "Warsaw PL": "Warszawa",
  "Bucharest RO": "București",
  "Belgrade RS": "Beograd",
  "Athens GR": "Αθήνα",
  "Moscow RU": "Москва",
  "The Hague NL": "Den Haag",
  "Mexico City MX": "México D.F.",
  "New York City US": "New York",
  "Geneva CH": "Genève",
  "Cologne DE": "Köln",
  "Köln DE": "Cologne",
  "Genève CH": "Geneva",
  "Zürich CH": "Zurich",
  "Sevilla ES": "Seville",
};

const countryAliases: Record<string, string> = {
  uk: "GB",
  england: "GB",
  scotland: "GB",
  greatbritain: "GB",
  usa: "US",
  unitedstatesofamerica: "US",
  korea: "KR",
  czechrepublic: "CZ",
  holland: "NL",
};

// countryParser returns a function that converts a country's code or name to its two-letter code, or to ""
// if the country is unknown. It recognizes names in the app's languages and in German.
function countryParser(codes: Set<string>): (text: string) => string {
  const codesByName = new Map(Object.entries(countryAliases));
  for (const language of ["en", "fr", "es", "sk", "de"]) {
    const names = new Intl.DisplayNames(language, { type: "region" });
    for (const code of codes) codesByName.set(normalizeName(names.of(code) ?? code), code);
  }
  return (text) => codesByName.get(normalizeName(text)) ?? (codes.has(text.toUpperCase()) ? text.toUpperCase() : "");
}

// A Gazetteer returns the coordinates of a city. Without a country, it picks the largest city of that
// name.
export type Gazetteer = (city: string, country: string) => Point | undefined;

export function parseGazetteer(lines: string): Gazetteer {
  const places = new Map<string, Point>();
  const codes = new Set<string>();
  for (const line of lines.split("\n")) {
    const [country = "", longitude, latitude, name = ""] = line.split(",");
    const point: Point = [Number(longitude), Number(latitude)];
    codes.add(country);
    for (const alias of [name, cityAliases[`${name} ${country}`]]) {
      if (!alias) continue;
      for (const k of [normalizeName(alias), `${normalizeName(alias)} ${country}`])
        if (!places.has(k)) places.set(k, point);
    }
  }
  const codeOf = countryParser(codes);
  return (city, country) => {
    const code = country && codeOf(country);
    return places.get(code ? `${normalizeName(city)} ${code}` : normalizeName(city));
  };
}
