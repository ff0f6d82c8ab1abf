import { i18n } from "@lingui/core";
import { Badge } from "@mantine/core";
import type { Attachment } from "../../api/sidebar";

// FileState marks a file whose content has not reached head office or this node. requested says that the user
// has opened the file, which makes the node fetch it.
export function FileState({ file, requested }: { file: Attachment; requested?: boolean }) {
  if (file.state === "available") return null;
  const labels = {
    uploading: i18n.t("Pending sync"),
    not_downloaded: requested ? i18n.t("Download requested") : i18n.t("Not yet downloaded"),
    missing: i18n.t("Missing: attach it again"),
  };
  return (
    <Badge component="span" variant="light" color={file.state === "missing" ? "red" : "gray"} size="sm" ms={6}>
      {labels[file.state]}
    </Badge>
  );
}
