import { i18n } from "@lingui/core";
import { Group } from "@mantine/core";
import type { Item } from "../../api/types";
import { splitAddresses } from "./addresses";
import { ComposeButton } from "./ComposeButton";

// EmailActions answers or forwards an activity that is a sent or received email.
export function EmailActions({ item, onlyForward }: { item: Item; onlyForward?: boolean }) {
  if (item.kind !== "email" || item.automatic === "bounce" || (item.delivery ?? "sent") !== "sent") return null;
  const target = { entity: "activity", record: item.id };
  const button = { variant: "subtle", size: "compact-sm" };
  return (
    <Group gap={0} ms={-8} mt={4}>
      {!onlyForward && <ComposeButton target={target} icon="return" label={i18n.t("Reply")} {...button} />}
      {!onlyForward && splitAddresses([item.recipients, item.copies].join()).length > 1 && (
        <ComposeButton target={{ ...target, reply_all: true }} icon="people" label={i18n.t("Reply all")} {...button} />
      )}
      <ComposeButton target={{ ...target, forward: true }} icon="mail" label={i18n.t("Forward")} {...button} />
    </Group>
  );
}
