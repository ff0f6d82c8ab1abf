import table from "./cities.csv?raw";

export type Point = [longitude: number, latitude: number];

const key = (city: string) =>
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
      return [key(name), [Number(longitude), Number(latitude)] as Point];
    }),
);

// place returns where a city is, if it is known, however its accents and spaces are written.
export const place = (city = ""): Point | undefined => cities.get(key(city)) ?? cities.get(key(`${city} City`));
