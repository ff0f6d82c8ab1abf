import { i18n } from "@lingui/core";
import { Loader } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useLocation } from "@tanstack/react-router";
import { useEffect } from "react";
import { api, Problem } from "../api/client";
import { queryClient, useStatus } from "../api/hooks";
import { roamingSite } from "../api/roaming";
import { alternativeUrls } from "./failover";
import classes from "./shell.module.css";

// OutageBanner appears when the node is unreachable or not serving, and links to other nodes. Pending
// requests resume when the node is back. It never redirects, because the user's session and unsaved input
// exist only for this node.
export function OutageBanner() {
  const { data: status, error } = useStatus();
  const { data: discovery } = useQuery({
    queryKey: ["discovery"],
    queryFn: ({ signal }) => api.get("/discovery", { query: { role: "application", site: roamingSite }, signal }),
    refetchInterval: ({ state }) =>
      roamingSite || !status?.ready || state.error || state.data?.refusal ? 10_000 : 60_000,
    meta: { dependsOn: ["node", "site"] },
    retry: false,
  });
  useLocation(); // rerender on navigation, so the link points to the current page
  const unreachable = error instanceof Problem && (error.status === 0 || error.status >= 500);
  const notServing = discovery?.refusal === "not_serving";
  useEffect(() => (notServing ? () => void queryClient.invalidateQueries() : undefined), [notServing]);
  const urls = alternativeUrls(discovery, unreachable);
  const currentPageUrl = `${location.pathname}${location.search}#site=${encodeURIComponent(discovery?.site ?? "")}`;
  return (
    <div role="status">
      {(unreachable || notServing || urls.length > 0) && (
        <div className={classes.outage}>
          {unreachable && <Loader size={14} color="currentColor" />}
          <span>
            {outageMessage(unreachable, notServing)} {urls.length > 0 && i18n.t("To continue, sign in at:")}
            {urls.map((url) => (
              <a key={url} href={url + currentPageUrl} target="_blank" rel="noreferrer">
                {new URL(url).host}
              </a>
            ))}
          </span>
        </div>
      )}
    </div>
  );
}

function outageMessage(unreachable: boolean, notServing: boolean): string {
  if (unreachable)
    return i18n.t("The server is not responding. Keep this page open and it will reconnect automatically.");
  if (notServing) return i18n.t("This server is out of service. Your saved changes are safe.");
  return i18n.t("Your site now uses a different server.");
}
