import { i18n } from "@lingui/core";
import type { NodeProblem } from "../../api/types";
import { formatDateTime } from "../../ui/format";

// NodeCertificate explains a node certificate that has expired or is not valid yet.
export function NodeCertificate({ problem }: { problem: NodeProblem }) {
  const cause = i18n.t("This server cannot sync, because its certificate is not valid. Saved changes are kept.");
  return `${cause} ${remedy(problem.params ?? {})}`;
}

function remedy({ state, code }: Record<string, string>): string {
  switch (state) {
    case "waiting":
      return i18n.t("Call head office, and ask an administrator to approve the code {code}.", { code });
    case "removed":
      return i18n.t("Head office has removed this server. Do not erase it. Ask head office to recover its changes.");
    case "duplicate":
      return i18n.t("Tell head office that another computer has asked to reconnect as this branch.");
    default:
      return i18n.t("Check the server’s date and its network connection.");
  }
}

// WebCertificate warns of a web certificate that browsers refuse, or soon will.
export function WebCertificate({ problem }: { problem: NodeProblem }) {
  const { from = "", until = "" } = problem.params ?? {};
  return i18n.t(
    "Browsers accept this server’s web certificate only from {from} until {until}. Ask an administrator to replace it.",
    { from: formatDateTime(new Date(from)), until: formatDateTime(new Date(until)) },
  );
}
