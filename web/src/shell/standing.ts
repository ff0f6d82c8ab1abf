import { i18n } from "@lingui/core";
import type { Status } from "../api/types";
import { ago } from "../ui/ago";

interface Standing {
  together: boolean; // head office hears this node
  waiting: number; // edits that it has not got
  line: string; // in a word
  sentences: string[]; // what that means for who works here
}

// standing tells how a node stands to head office in the words of who works with it. Of a node that
// is away the status is the last that it gave.
export function standing(s: Status, away = false): Standing {
  const waiting = s.outbox?.entries ?? 0;
  if (away) {
    const sentence = i18n.t(
      "The node does not answer. Keep this page open: it goes on by itself when the node is back.",
    );
    return { together: false, waiting, line: i18n.t("no answer"), sentences: [sentence] };
  }
  if (s.role === "master") {
    return {
      together: true,
      waiting,
      line: i18n.t("connected"),
      sentences: [i18n.t("This is head office: what you save here is saved everywhere.")],
    };
  }
  const together = s.connected === true;
  const sentences: string[] = [];
  if (together) {
    sentences.push(
      waiting === 0
        ? i18n.t("All that was saved here has arrived at head office.")
        : i18n.t(
            "{waiting, plural, one {# edit is} other {# edits are}} on the way to head office. This takes a moment.",
            {
              waiting,
            },
          ),
    );
  } else {
    sentences.push(
      i18n.t("The line to head office is cut. Work on: what you save is kept here, and sent when the line is back."),
    );
    if (s.as_of) {
      const when = ago(s.as_of);
      sentences.push(i18n.t("What other branches have changed was last seen {when}.", { when }));
    }
  }
  if (s.lease && s.lease.left_seconds <= 0) {
    sentences.push(i18n.t("The branch was cut off for too long and takes no edits until the line is back."));
  } else if (s.lease && !together) {
    const hours = Math.floor(s.lease.left_seconds / 3600);
    sentences.push(
      i18n.t("You can go on like this for {hours, plural, =0 {less than an hour} one {# hour} other {# hours}}.", {
        hours,
      }),
    );
  }
  return { together, waiting, line: together ? i18n.t("connected") : i18n.t("cut off"), sentences };
}
