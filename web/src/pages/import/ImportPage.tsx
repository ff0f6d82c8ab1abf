import { i18n } from "@lingui/core";
import { Stack } from "@mantine/core";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { PageHeader } from "../../ui/Panel";
import { FileUpload } from "./FileUpload";
import { ImportHistory } from "./ImportHistory";
import { emptySettings, saveDraft } from "./settings";

// ImportPage accepts a file to import and lists previous imports.
export function ImportPage() {
  const { entity = "" } = useSearch({ from: "/import" });
  const navigate = useNavigate();
  return (
    <Stack>
      <PageHeader title={i18n.t("Import")} />
      <FileUpload
        onUploaded={(job) => {
          if (entity && !job.file?.archive) saveDraft(job.id, entity, emptySettings);
          navigate({ to: "/import/$id", params: { id: String(job.id) } });
        }}
      />
      <ImportHistory />
    </Stack>
  );
}
