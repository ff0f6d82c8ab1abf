import { i18n } from "@lingui/core";

const maxLength = 100_000; // in characters; longer text cannot fit in an edit

// blockOversizedPastes prevents pasting text that is too long for any field. Laying out such a text would
// freeze the browser, and the user's own input would be hard to find in it. It returns a cleanup function.
export function blockOversizedPastes(): () => void {
  const onPaste = async (event: ClipboardEvent) => {
    if ((event.clipboardData?.getData("text/plain").length ?? 0) <= maxLength) return;
    event.preventDefault();
    event.stopPropagation();
    const { notifications } = await import("@mantine/notifications");
    notifications.show({
      color: "red",
      message: i18n.t("This text is too long to paste. Attach it as a file instead."),
    });
  };
  document.addEventListener("paste", onPaste, true);
  return () => document.removeEventListener("paste", onPaste, true);
}
