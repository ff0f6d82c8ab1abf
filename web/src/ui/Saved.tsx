import { i18n } from "@lingui/core";

// Saved marks how far the edit of a value has come.
export function Saved({ everywhere }: { everywhere?: boolean }) {
  const name = everywhere ? i18n.t("Saved everywhere") : i18n.t("Saved here, not yet everywhere");
  return (
    <span role="img" aria-label={name} title={name}>
      {everywhere ? " ✓ " : " ◔ "}
    </span>
  );
}
