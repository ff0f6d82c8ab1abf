import { i18n } from "@lingui/core";
import { Alert, Anchor } from "@mantine/core";
import { useFleet } from "../api/fleet";
import { useStatus } from "../api/hooks";

// useHeadOffice reports whether this node is a master, where rights are changed; undefined: not known yet.
export function useHeadOffice(): boolean | undefined {
  const { data } = useStatus();
  return data && data.role === "master";
}

// HeadOffice says at a branch that a page only shows what is changed at head office, and leads there.
export function HeadOffice() {
  const here = useHeadOffice();
  const { data: nodes = [] } = useFleet();
  if (here !== false) return null;
  const master = nodes.find((n) => n.role === "master" && n.http_address && n.state !== "dead" && n.state !== "left");
  const { protocol, pathname, search } = window.location;
  return (
    <Alert color="blue" title={i18n.t("This is changed at head office")}>
      {i18n.t("Your branch only shows it, so that nobody who has this machine can give himself rights.")}{" "}
      {master && (
        <Anchor href={`${protocol}//${master.http_address}${pathname}${search}`} underline="always" inherit>
          {i18n.t("Open this page at head office")}
        </Anchor>
      )}
    </Alert>
  );
}
