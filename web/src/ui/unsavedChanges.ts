import { i18n } from "@lingui/core";
import { useBlocker } from "@tanstack/react-router";

export const confirmDiscard = () => window.confirm(i18n.t("Discard your unsaved changes?"));

// useUnsavedWarning asks for confirmation before the user leaves a page with unsaved changes.
export function useUnsavedWarning(unsaved: boolean) {
  useBlocker({ disabled: !unsaved, shouldBlockFn: () => !confirmDiscard() });
}
