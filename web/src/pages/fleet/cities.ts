import table from "./cities.csv?raw";

export type Point = [longitude: number, latitude: number];

const normalize = (city: string) =>
  city
    .normalize("NFD")
    .replace(/\p{M}|[\s'’.-]/gu, "")
    .toLowerCase();

const cities = new Map(
  table
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"))
    .map((line) => {
      const [name = "", longitude, latitude] = line.split(",");
      return [normalize(name), [Number(longitude), Number(latitude)] as Point];
    }),
);

// locateCity returns a city's coordinates, or undefined if it is unknown. It ignores case, accents and
// spaces.
export const locateCity = (city = ""): Point | undefined =>
  cities.get(normalize(city)) ?? cities.get(normalize(`${city} City`));
