import { i18n } from "@lingui/core";
import { NativeSelect, SegmentedControl, useMantineColorScheme } from "@mantine/core";
import { activateLanguage, type Language, languages } from "../locales";
import type { Density } from "../ui/theme";
import { useDensity } from "./preferences";

// PreferenceInputs edits the settings that are kept in this browser.
export function PreferenceInputs() {
  const { colorScheme, setColorScheme } = useMantineColorScheme();
  const [density, setDensity] = useDensity();
  return (
    <>
      <NativeSelect
        label={i18n.t("Language")}
        size="xs"
        value={i18n.locale}
        data={Object.entries(languages).map(([value, label]) => ({ value, label }))}
        onChange={(event) => activateLanguage(event.currentTarget.value as Language)}
      />
      <SegmentedControl
        aria-label={i18n.t("Theme")}
        size="xs"
        fullWidth
        value={colorScheme}
        onChange={(value) => setColorScheme(value as "light" | "dark" | "auto")}
        data={[
          { value: "light", label: i18n.t("Light") },
          { value: "dark", label: i18n.t("Dark") },
          { value: "auto", label: i18n.t("System") },
        ]}
      />
      <SegmentedControl
        aria-label={i18n.t("Density")}
        size="xs"
        fullWidth
        value={density}
        onChange={(value) => setDensity(value as Density)}
        data={[
          { value: "comfortable", label: i18n.t("Comfortable") },
          { value: "compact", label: i18n.t("Compact") },
        ]}
      />
    </>
  );
}
