import { i18n } from "@lingui/core";
import type { Deed } from "../../api/audit";
import type { Entity } from "../../api/types";

// sentence says in words what somebody saw or did. The name of who it was stands before it.
export function sentence(deed: Deed, entities: Entity[]): string {
  const entity = entities.find((e) => e.name === deed.entity);
  const n = deed.count ?? 0;
  const names = deed.records?.map((r) => r.title).join(", ");
  const kind = entity?.plural ?? i18n.t("records");
  const what = names || (n > 0 ? `${kind} (${n.toLocaleString(i18n.locale)})` : kind);
  const [first = "", verb = ""] = deed.action.split(".");
  switch (deed.kind) {
    case "look":
      return look(deed.action, what);
    case "edit":
      if (first === "credential") return i18n.t("changed how somebody signs in");
      if (first === "emergency") return emergency(verb);
      return edit(verb || first, what);
    case "export":
      return i18n.t("took away in a file: {what}", { what });
    case "reveal": {
      const field = entity?.fields.find((f) => f.name === verb)?.label ?? verb;
      return i18n.t("revealed {field} of {what}", { field, what });
    }
    case "session":
      if (deed.action === "session.delete") return i18n.t("signed out");
      return deed.action === "session.confirm" ? i18n.t("proved once more who it is") : i18n.t("signed in");
    case "act":
      return act(deed.action, what);
  }
}

function look(action: string, what: string): string {
  switch (action) {
    case "open":
      return i18n.t("opened {what}", { what });
    case "search":
      return i18n.t("searched, and saw {what}", { what });
    case "reports":
      return i18n.t("saw figures about {what}", { what });
    case "history":
      return i18n.t("read the history of {what}", { what });
    case "audit":
      return i18n.t("read here who has seen {what}", { what });
    default:
      return i18n.t("saw {what}", { what });
  }
}

function edit(verb: string, what: string): string {
  switch (verb) {
    case "create":
      return i18n.t("created {what}", { what });
    case "delete":
      return i18n.t("deleted {what}", { what });
    case "restore":
      return i18n.t("restored {what}", { what });
    case "merge":
      return i18n.t("merged {what}", { what });
    case "undo":
      return i18n.t("took back an edit of {what}", { what });
    default:
      return i18n.t("changed {what}", { what });
  }
}

function emergency(verb: string): string {
  if (verb === "approve") return i18n.t("approved an emergency");
  return verb === "end" ? i18n.t("ended an emergency") : i18n.t("asked for a role in an emergency");
}

function act(action: string, what: string): string {
  switch (action) {
    case "user.password":
      return i18n.t("gave a new password to {what}", { what });
    case "user.invitation":
      return i18n.t("invited {what}", { what });
    case "user.sign-out":
      return i18n.t("signed out everywhere: {what}", { what });
    case "user.token":
      return i18n.t("made an API token for {what}", { what });
    case "user.token.delete":
      return i18n.t("ended the API token of {what}", { what });
    case "credentials":
    case "credentials.delete":
      return i18n.t("changed how somebody signs in");
    case "person.erase":
      return i18n.t("erased a person, or looked what that would do");
    case "emergencies":
      return emergency("ask");
    case "emergencies.approve":
      return emergency("approve");
    case "emergencies.end":
      return emergency("end");
    default:
      return i18n.t("administration: {action}", { action });
  }
}
