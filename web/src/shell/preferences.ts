import { useLocalStorage } from "@mantine/hooks";
import type { Density } from "../ui/theme";

// useDensity is the display density, stored per browser.
export const useDensity = () =>
  useLocalStorage<Density>({ key: "tradepost.density", defaultValue: "compact", getInitialValueInEffect: false });
