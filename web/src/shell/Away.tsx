import { i18n } from "@lingui/core";
import { Loader } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useLocation } from "@tanstack/react-router";
import { useEffect } from "react";
import { get, Problem } from "../api/client";
import { guestOf } from "../api/guest";
import { queries, useStatus } from "../api/hooks";
import { elsewhere } from "./elsewhere";
import classes from "./shell.module.css";

// Away says quietly that the node does not answer or serve, and where to go on. What was asked of it goes
// on when it is back. Nobody is moved unasked: his session and what he has typed are at this node only.
export function Away() {
  const { error } = useStatus();
  const { data: known } = useQuery({
    queryKey: ["discovery"],
    queryFn: ({ signal }) => get("discovery", { role: "application", site: guestOf }, signal),
    refetchInterval: 10_000,
    retry: false,
  });
  useLocation(); // the link leads to the page that is open
  const away = error instanceof Problem && (error.status === 0 || error.status >= 500);
  const closed = known?.refuses === "not_serving";
  useEffect(() => (closed ? () => void queries.invalidateQueries() : undefined), [closed]);
  const next = elsewhere(known, away);
  const page = `${location.pathname}${location.search}#site=${encodeURIComponent(known?.site ?? "")}`;
  return (
    <div role="status">
      {(away || closed || next) && (
        <div className={classes.away}>
          {away && <Loader size={14} color="currentColor" />}
          <span>
            {reason(away, closed)}{" "}
            {next && (
              <a href={next.url + page} target="_blank" rel="noreferrer">
                {i18n.t("Sign in and go on at {site}", { site: next.site })}
              </a>
            )}
          </span>
        </div>
      )}
    </div>
  );
}

function reason(away: boolean, closed: boolean): string {
  if (away) return i18n.t("The node does not answer. Keep this page open: it goes on by itself when the node is back.");
  if (closed) return i18n.t("This node is out of service. What you have saved is kept.");
  return i18n.t("Another node serves your site now.");
}
