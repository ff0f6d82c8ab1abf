import { i18n } from "@lingui/core";
import { notifications } from "@mantine/notifications";

// unsaved tells of an edit that has failed where there is no form to say so.
export function unsaved(error: Error): void {
  notifications.show({
    color: "red",
    title: i18n.t("Nothing was saved"),
    message: error.message,
    closeButtonProps: { "aria-label": i18n.t("Close") },
  });
}
