import { i18n } from "@lingui/core";
import { Button, Group } from "@mantine/core";

// Buttons end a form whose change is looked at before it is saved.
export const Buttons = ({ busy, onClose }: { busy: boolean; onClose: () => void }) => (
  <Group justify="flex-end">
    <Button variant="default" onClick={onClose}>
      {i18n.t("Cancel")}
    </Button>
    <Button type="submit" loading={busy}>
      {i18n.t("Continue")}
    </Button>
  </Group>
);
