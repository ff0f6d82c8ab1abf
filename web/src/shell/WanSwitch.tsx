import { i18n } from "@lingui/core";
import { Switch, Tooltip } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useDemoWan, useSetDemoWan } from "../api/demo";
import { useStatus } from "../api/hooks";

// WanSwitch takes a demo branch offline and back online by switching its simulated WAN. It renders nothing
// at a master.
export function WanSwitch() {
  return useStatus().data?.role === "replica" ? <BranchSwitch /> : null;
}

function BranchSwitch() {
  const { data: wan } = useDemoWan();
  const setWan = useSetDemoWan();
  if (!wan) return null;
  const onError = (error: Error) => notifications.show({ color: "red", message: error.message });
  return (
    <Tooltip
      label={i18n.t("Demo: turn this off to take the branch offline. You can keep working.")}
      refProp="rootRef"
      multiline
      w={240}
    >
      <Switch
        label={i18n.t("WAN")}
        labelPosition="left"
        style={{ flexShrink: 0 }}
        checked={setWan.isPending ? setWan.variables : wan.online}
        onChange={(event) => setWan.mutate(event.currentTarget.checked, { onError })}
      />
    </Tooltip>
  );
}
