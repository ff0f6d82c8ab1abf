import { expect, test } from "vitest";
import { locateCity } from "./cities";

test.each(["São Paulo", "sao paulo", "SaoPaulo"])("%s is in Brazil", (city) => {
  expect(locateCity(city)).toEqual([-46.6, -23.5]);
});

test.each(["Atlantis", "", undefined])("%s is not found", (city) => expect(locateCity(city)).toBeUndefined());
