import { i18n } from "@lingui/core";
import { Stack, Title } from "@mantine/core";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { DropFile } from "./DropFile";
import { Earlier } from "./Earlier";
import { fresh, keepDraft } from "./setup";

// ImportPage takes a file, and shows those that were imported before.
export function ImportPage() {
  const { entity = "" } = useSearch({ strict: false }) as { entity?: string };
  const navigate = useNavigate();
  return (
    <Stack>
      <Title order={1}>{i18n.t("Import")}</Title>
      <DropFile
        onTaken={(job) => {
          if (entity) keepDraft(job.id, entity, fresh);
          navigate({ to: "/import/$id", params: { id: String(job.id) } });
        }}
      />
      <Earlier />
    </Stack>
  );
}
