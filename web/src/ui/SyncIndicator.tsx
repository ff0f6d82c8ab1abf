import { i18n } from "@lingui/core";
import { Icon } from "./Icon";

// SyncIndicator shows whether an edited value has synced.
export function SyncIndicator({ synced }: { synced?: boolean }) {
  const name = synced ? i18n.t("Synced") : i18n.t("Saved locally, waiting to sync");
  return (
    <span role="img" aria-label={name} title={name}>
      {" "}
      <Icon name={synced ? "check" : "clock"} size={13} />{" "}
    </span>
  );
}
