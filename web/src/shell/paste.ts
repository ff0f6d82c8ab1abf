import { i18n } from "@lingui/core";

const most = 100_000; // characters: more than an edit can hold

// guardPastes refuses a text that no field could take, before the browser stands still over laying it out
// and what was typed is buried in it. It returns how to stop.
export function guardPastes(): () => void {
  const guard = async (event: ClipboardEvent) => {
    if ((event.clipboardData?.getData("text/plain").length ?? 0) <= most) return;
    event.preventDefault();
    event.stopPropagation();
    const { notifications } = await import("@mantine/notifications");
    notifications.show({ color: "red", message: i18n.t("This text is too long to be pasted. Attach it as a file.") });
  };
  document.addEventListener("paste", guard, true);
  return () => document.removeEventListener("paste", guard, true);
}
