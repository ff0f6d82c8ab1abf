import { i18n } from "@lingui/core";
import type { NodeProblem } from "../../api/types";

// SecondCopyProblem says why the branch's work is not on a second disk.
export function SecondCopyProblem({ problem }: { problem: NodeProblem }) {
  const causes: Record<string, string> = {
    missing: i18n.t("The disk for the second copy is not connected. Connect it."),
    full: i18n.t("The disk for the second copy is full. Free up space on it, or connect a larger one."),
    "read-only": i18n.t("The disk for the second copy is read-only. Unlock it, or connect another one."),
    "not working": i18n.t("The disk for the second copy is not working. Connect it again, or connect another one."),
  };
  const cause =
    causes[problem.params?.reason ?? ""] ??
    i18n.t("The folder for the second copy is on the server’s own disk. Connect the second disk.");
  return `${cause} ${i18n.t("You can keep working, but changes that have not synced are lost if the server fails.")}`;
}

// OtherCopyProblem says that the second disk holds work that this node does not have.
export function OtherCopyProblem({ problem }: { problem: NodeProblem }) {
  return i18n.t(
    "The disk for the second copy also holds another copy, which is left unchanged: {folders}. Have head office import that folder if it has not done so, and then move it to another disk.",
    { folders: problem.params?.folders },
  );
}
