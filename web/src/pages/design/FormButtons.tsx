import { i18n } from "@lingui/core";
import { Button, Group } from "@mantine/core";

// FormButtons renders Cancel and Continue for a form whose changes are previewed before saving.
export const FormButtons = ({ busy, onClose }: { busy: boolean; onClose: () => void }) => (
  <Group justify="flex-end">
    <Button variant="default" onClick={onClose}>
      {i18n.t("Cancel")}
    </Button>
    <Button type="submit" loading={busy}>
      {i18n.t("Continue")}
    </Button>
  </Group>
);
