import { i18n } from "@lingui/core";
import { Button, Checkbox, Group, TextInput } from "@mantine/core";
import { type FormEvent, useState } from "react";
import { type Dashboard, useUpdateDashboard } from "../../api/reports";

// DashboardSettings lets the owner rename and share a dashboard. Other users see only the reports on it
// that are also shared.
export function DashboardSettings({ dashboard }: { dashboard: Dashboard }) {
  const [name, setName] = useState(dashboard.name);
  const [shared, setShared] = useState(dashboard.shared ?? false);
  const save = useUpdateDashboard(dashboard.id);
  const submit = (event: FormEvent) => {
    event.preventDefault();
    save.mutate({ name, shared });
  };
  return (
    <Group component="form" align="end" onSubmit={submit}>
      <TextInput
        label={i18n.t("Name")}
        required
        value={name}
        error={save.error?.message}
        onChange={(e) => setName(e.currentTarget.value)}
      />
      <Checkbox
        label={i18n.t("Share with everyone")}
        pb={8}
        checked={shared}
        onChange={(e) => setShared(e.currentTarget.checked)}
      />
      <Button
        type="submit"
        loading={save.isPending}
        disabled={name === dashboard.name && shared === (dashboard.shared ?? false)}
      >
        {i18n.t("Save")}
      </Button>
    </Group>
  );
}
