import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, Group, Progress, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { type DecisionFilter, useDecide, useDecisionPreview } from "../../api/reviewDecisions";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { FormDialog } from "../../ui/form/FormDialog";
import { RowsSkeleton } from "../../ui/Panel";
import { Effects } from "./Effects";
import { HeldRecords } from "./HeldRecords";
import { decisionLabel } from "./labels";

interface Props {
  filter: DecisionFilter;
  site: string; // "" dismisses the items
  onClose: () => void;
}

// DecisionDialog previews a bulk decision, and applies it. It stays open to report items that have changed since.
export default function DecisionDialog({ filter, site, onClose }: Props) {
  const [overwrite, setOverwrite] = useState(false);
  const [percent, setPercent] = useState(0);
  const { data: preview, error } = useDecisionPreview(filter, site, overwrite);
  const decide = useDecide(setPercent);
  const result = decide.data;
  return (
    <FormDialog
      title={filter.item ? i18n.t("Discard this work") : decisionLabel(site)}
      width={820}
      onClose={() => decide.isPending || onClose()}
    >
      <Stack>
        {!preview && !error && <RowsSkeleton />}
        {result && (
          <>
            <Text role="status">{i18n.t("Items closed: {n, number}", { n: result.done })}</Text>
            <Effects title={i18n.t("Skipped, and still open")} items={result.skipped} />
          </>
        )}
        {preview && !result && (
          <>
            <Text>
              {decide.isPending && i18n.t("Applying the decision. Keep this page open.")}
              {decide.isError && i18n.t("Some items may already be closed. Try again to resolve the rest.")}
              {decide.isIdle &&
                i18n.t(
                  "Nothing has changed yet. You can undo the decision later, but not what workflows do in response.",
                )}
            </Text>
            {preview.unsaved && (
              <Alert color="red" title={i18n.t("These new or changed records will not be saved")}>
                {preview.unsaved.map((held) => (
                  <HeldRecords key={held.entity} held={held} />
                ))}
              </Alert>
            )}
            <Effects title={i18n.t("Cannot be undone")} {...preview.irreversible} />
            <Effects title={i18n.t("Edits that will be discarded")} {...preview.discarded} />
            <Effects title={i18n.t("Will change")} {...preview.changed} />
            <Effects title={i18n.t("Skipped, and still open")} {...preview.skipped} />
            <Effects title={i18n.t("Will close without a change")} {...preview.kept} />
          </>
        )}
        <Stack gap="xs" pos="sticky" bottom={0} py="xs" bg="var(--mantine-color-body)">
          {!result && (overwrite || Boolean(preview?.edited)) && (
            <Checkbox
              label={i18n.t("Also replace values that were edited again after the conflict")}
              checked={overwrite}
              disabled={decide.isPending}
              onChange={(event) => setOverwrite(event.currentTarget.checked)}
            />
          )}
          <ErrorAlert error={error ?? decide.error} />
          {decide.isPending && <Progress value={percent} aria-label={i18n.t("Progress")} />}
          <Group justify="flex-end" gap="xs">
            <Button variant="default" disabled={decide.isPending} onClick={onClose}>
              {result ? i18n.t("Close") : i18n.t("Cancel")}
            </Button>
            {preview && !result && (
              <Button
                color={preview.unsaved && "red"}
                disabled={preview.tokens.length === 0}
                loading={decide.isPending}
                onClick={() => decide.mutate(preview, { onSuccess: ({ skipped }) => skipped.length > 0 || onClose() })}
              >
                {filter.item
                  ? i18n.t("Discard this work")
                  : i18n.t("{n, plural, one {Resolve # item} other {Resolve # items}}", { n: preview.tokens.length })}
              </Button>
            )}
          </Group>
        </Stack>
      </Stack>
    </FormDialog>
  );
}
