export type Point = [longitude: number, latitude: number];

const key = (name: string) =>
  name
    .normalize("NFD")
    .replace(/[\p{M}\s'’.-]/gu, "")
    .toLowerCase();

// What people of a city call it, where GeoNames has it in English.
const own: Record<string, string> = {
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

const further: Record<string, string> = {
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

// countries returns how to read the name of a country, in any language of the app, or its code.
function countries(codes: Set<string>): (text: string) => string {
  const known = new Map(Object.entries(further));
  for (const language of ["en", "fr", "es", "sk", "de"]) {
    const names = new Intl.DisplayNames(language, { type: "region" });
    for (const code of codes) known.set(key(names.of(code) ?? code), code);
  }
  return (text) => known.get(key(text)) ?? (codes.has(text.toUpperCase()) ? text.toUpperCase() : "");
}

// A Gazetteer says where a city is. Without a country it is the largest of that name.
export type Gazetteer = (city: string, country: string) => Point | undefined;

export function gazetteerOf(lines: string): Gazetteer {
  const places = new Map<string, Point>();
  const codes = new Set<string>();
  for (const line of lines.split("\n")) {
    const [country = "", longitude, latitude, name = ""] = line.split(",");
    const at: Point = [Number(longitude), Number(latitude)];
    codes.add(country);
    for (const called of [name, own[`${name} ${country}`]]) {
      if (!called) continue;
      for (const k of [key(called), `${key(called)} ${country}`]) if (!places.has(k)) places.set(k, at);
    }
  }
  const codeOf = countries(codes);
  return (city, country) => {
    const code = country && codeOf(country);
    return places.get(code ? `${key(city)} ${code}` : key(city));
  };
}
