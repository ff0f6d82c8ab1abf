import { i18n } from "@lingui/core";
import { ActionIcon, Switch, Tooltip } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useDemoWan, useSetDemoWan } from "../api/demo";
import { useStatus } from "../api/hooks";
import { Icon } from "../ui/Icon";
import { DemoChannels } from "./DemoChannels";

// DemoControls simulates calls and links to the demo's mail catcher. At a branch, it also shows the WAN switch.
export function DemoControls() {
  const atBranch = useStatus().data?.role === "replica";
  const label = i18n.t("Mail catcher");
  return (
    <>
      <DemoChannels />
      <Tooltip label={label}>
        <ActionIcon
          component="a"
          href="/demo/mail"
          target="_blank"
          variant="subtle"
          color="gray"
          size="lg"
          visibleFrom="xs"
          aria-label={label}
        >
          <Icon name="mail" />
        </ActionIcon>
      </Tooltip>
      {atBranch && <WanSwitch />}
    </>
  );
}

// WanSwitch takes a demo branch offline and back online by switching its simulated WAN.
function WanSwitch() {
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
