import { i18n } from "@lingui/core";
import { Alert, Anchor } from "@mantine/core";
import { useFleet } from "../api/fleet";
import { useStatus } from "../api/hooks";

// useIsMaster reports whether this node is a master, where permissions can be changed. It returns
// undefined while loading.
export function useIsMaster(): boolean | undefined {
  const { data } = useStatus();
  return data && data.role === "master";
}

// HeadOfficeNotice explains on a replica that the page is read-only, and links to the same page on a
// master.
export function HeadOfficeNotice({ title, reason }: { title?: string; reason?: string }) {
  const isMaster = useIsMaster();
  const { data: nodes = [] } = useFleet();
  if (isMaster !== false) return null;
  const master = nodes.find((n) => n.role === "master" && n.url && n.reachability !== "unreachable");
  const { pathname, search } = window.location;
  return (
    <Alert color="blue" title={title ?? i18n.t("These settings are managed at head office")}>
      {reason ??
        i18n.t(
          "They are read-only at branches, so that someone with access to a branch server cannot grant themselves permissions.",
        )}{" "}
      {master && (
        <Anchor href={`${master.url}${pathname}${search}`} underline="always" inherit>
          {i18n.t("Open this page at head office")}
        </Anchor>
      )}
    </Alert>
  );
}
