import { i18n } from "@lingui/core";

// notifySaveError shows a notification for a failed edit that has no form to display the error. The app loads the
// library after its first page, and importing it here would put it in front.
export async function notifySaveError(error: Error): Promise<void> {
  const { notifications } = await import("@mantine/notifications");
  notifications.show({
    color: "red",
    title: i18n.t("Changes not saved"),
    message: error.message,
    closeButtonProps: { "aria-label": i18n.t("Close") },
  });
}
