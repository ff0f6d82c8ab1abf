import { i18n } from "@lingui/core";
import { Stack, Title } from "@mantine/core";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { FileUpload } from "./FileUpload";
import { ImportHistory } from "./ImportHistory";
import { emptySettings, saveDraft } from "./settings";

// ImportPage accepts a file to import and lists previous imports.
export function ImportPage() {
  const { entity = "" } = useSearch({ strict: false }) as { entity?: string };
  const navigate = useNavigate();
  return (
    <Stack>
      <Title order={1}>{i18n.t("Import")}</Title>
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
