import { i18n } from "@lingui/core";
import { notifications } from "@mantine/notifications";

// notifySaveError shows a notification for a failed edit that has no form to display the error.
export function notifySaveError(error: Error): void {
  notifications.show({
    color: "red",
    title: i18n.t("Changes not saved"),
    message: error.message,
    closeButtonProps: { "aria-label": i18n.t("Close") },
  });
}
