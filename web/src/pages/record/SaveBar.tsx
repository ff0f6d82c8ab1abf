import { i18n } from "@lingui/core";
import { Button, Group, Kbd, Paper, Text } from "@mantine/core";
import { ErrorAlert } from "../../ui/ErrorAlert";
import css from "./record.module.css";

interface Props {
  onSave?: () => void; // if omitted, the button submits its form
  onDiscard: () => void;
  saving: boolean;
  draftStored: boolean;
  error?: string;
  label?: string;
}

// SaveBar is the sticky bar shown while there are unsaved changes.
export function SaveBar({ onSave, onDiscard, saving, draftStored, error, label = i18n.t("Save") }: Props) {
  return (
    <Paper className={css.bar} withBorder shadow="md" p="xs">
      <ErrorAlert error={error} p="xs" mb="xs" />
      <Group gap="sm">
        <Button type={onSave ? "button" : "submit"} onClick={onSave} loading={saving}>
          {label}
        </Button>
        <Button variant="default" onClick={onDiscard} disabled={saving}>
          {i18n.t("Discard")}
        </Button>
        <Text size="sm" c="dimmed" visibleFrom="sm">
          <Kbd>Ctrl</Kbd> + <Kbd>{i18n.t("Enter")}</Kbd>
        </Text>
        {!draftStored && (
          <Text size="sm">{i18n.t("This draft is too large to keep in the browser. Save it before you leave.")}</Text>
        )}
      </Group>
    </Paper>
  );
}
