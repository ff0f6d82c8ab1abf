import { useLocalStorage } from "@mantine/hooks";

export type Density = "comfortable" | "compact";

// useDensity is the display density, stored per browser.
export const useDensity = () =>
  useLocalStorage<Density>({ key: "tradepost.density", defaultValue: "comfortable", getInitialValueInEffect: false });
