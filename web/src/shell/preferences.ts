import { useLocalStorage, useSessionStorage } from "@mantine/hooks";
import { currentActor } from "../api/currentUser";
import type { Density } from "../ui/theme";

// useDensity is the display density, stored per browser.
export const useDensity = () =>
  useLocalStorage<Density>({ key: "tradepost.density", defaultValue: "compact", getInitialValueInEffect: false });

const noSteps: string[] = [];

// useRemainingSteps holds the paths of the checklist's steps after the one that the user has opened in this tab.
export const useRemainingSteps = () =>
  useSessionStorage({ key: `tradepost.remainingSteps.${currentActor()}`, defaultValue: noSteps });
