import { i18n } from "@lingui/core";
import { Badge } from "@mantine/core";
import type { Attachment } from "../../api/sidebar";

// FileState marks a file whose content has not reached head office or this node.
export function FileState({ file }: { file: Attachment }) {
  if (file.state === "available") return null;
  return (
    <Badge component="span" variant="light" color="gray" size="sm" ms={6}>
      {file.state === "uploading" ? i18n.t("Uploading") : i18n.t("Not yet downloaded")}
    </Badge>
  );
}
