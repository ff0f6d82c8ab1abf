import { i18n } from "@lingui/core";
import { ActionIcon, Switch, Tooltip } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useDemoWan, useSetDemoWan } from "../api/demo";
import { useStatus } from "../api/hooks";
import { Icon } from "../ui/Icon";
import { DemoChannels } from "./DemoChannels";

// DemoControls simulates calls and links to the demo's mail catcher. At a branch, it also shows the WAN switches.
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
      {atBranch && <WanSwitches />}
    </>
  );
}

// WanSwitches take a demo branch offline, or put it on a simulated satellite link.
function WanSwitches() {
  const { data: wan } = useDemoWan();
  const setWan = useSetDemoWan();
  if (!wan) return null;
  const onError = (error: Error) => notifications.show({ color: "red", message: error.message });
  const shown = { ...wan, ...(setWan.isPending ? setWan.variables : {}) };
  return (
    <>
      <Tooltip
        label={i18n.t("Demo: a link of 64 kbit/s with 700 ms of latency that resets every 20 to 40 seconds.")}
        refProp="rootRef"
        multiline
        w={240}
      >
        <Switch
          label={i18n.t("Satellite")}
          labelPosition="left"
          visibleFrom="lg"
          mr="sm"
          style={{ flexShrink: 0 }}
          checked={shown.satellite}
          onChange={(event) => setWan.mutate({ satellite: event.currentTarget.checked }, { onError })}
        />
      </Tooltip>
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
          checked={shown.online}
          onChange={(event) => setWan.mutate({ online: event.currentTarget.checked }, { onError })}
        />
      </Tooltip>
    </>
  );
}
