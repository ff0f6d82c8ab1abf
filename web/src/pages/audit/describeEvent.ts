import { i18n } from "@lingui/core";
import type { AuditEvent } from "../../api/audit";
import type { Entity } from "../../api/types";
import { numberLocale } from "../../ui/format";

// describeEvent returns a phrase for an audit event, to be shown after the actor's name.
export function describeEvent(event: AuditEvent, entities: Entity[]): string {
  const entity = entities.find((e) => e.name === event.entity);
  const n = event.count ?? 0;
  const names = event.records?.map((r) => r.title).join(", ");
  const entityPlural = entity?.plural ?? i18n.t("records");
  const subject = names || (n > 0 ? `${entityPlural} (${n.toLocaleString(numberLocale())})` : entityPlural);
  const [prefix = "", verb = ""] = event.action.split(".");
  switch (event.kind) {
    case "read":
      return describeRead(event.action, subject);
    case "edit":
      if (prefix === "credential") return i18n.t("changed sign-in credentials");
      if (prefix === "break_glass") return describeBreakGlass(verb);
      return describeEdit(verb || prefix, subject);
    case "export":
      return i18n.t("exported {what}", { what: subject });
    case "send":
      if (!event.activity && !event.recipients) return i18n.t("sent email for {what}", { what: subject });
      return event.recipients
        ? i18n.t("sent {what} to {recipients}", { what: subject, recipients: event.recipients.join(", ") })
        : i18n.t("sent a message whose recipients are not available");
    case "reveal": {
      const field = entity?.fields.find((f) => f.name === verb)?.label ?? verb;
      return i18n.t("revealed {field} of {what}", { field, what: subject });
    }
    case "session":
      if (event.action === "session.delete") return i18n.t("signed out");
      return event.action === "session.confirm" ? i18n.t("reauthenticated") : i18n.t("signed in");
    case "action":
      return describeAdminAction(event.action, subject);
  }
}

function describeRead(action: string, subject: string): string {
  switch (action) {
    case "open":
      return i18n.t("opened {what}", { what: subject });
    case "search":
      return i18n.t("searched and viewed {what}", { what: subject });
    case "reports":
      return i18n.t("viewed a report on {what}", { what: subject });
    case "history":
      return i18n.t("viewed the history of {what}", { what: subject });
    case "audit":
      return i18n.t("viewed the audit log for {what}", { what: subject });
    default:
      return i18n.t("viewed {what}", { what: subject });
  }
}

function describeEdit(verb: string, subject: string): string {
  switch (verb) {
    case "create":
      return i18n.t("created {what}", { what: subject });
    case "delete":
      return i18n.t("deleted {what}", { what: subject });
    case "restore":
      return i18n.t("restored {what}", { what: subject });
    case "merge":
      return i18n.t("merged {what}", { what: subject });
    case "undo":
      return i18n.t("undid a change to {what}", { what: subject });
    default:
      return i18n.t("changed {what}", { what: subject });
  }
}

function describeBreakGlass(verb: string): string {
  if (verb === "approve") return i18n.t("approved break-glass access");
  return verb === "end" ? i18n.t("ended break-glass access") : i18n.t("requested break-glass access");
}

function describeAdminAction(action: string, subject: string): string {
  switch (action) {
    case "user.password":
      return i18n.t("reset the password of {what}", { what: subject });
    case "user.invitation":
      return i18n.t("invited {what}", { what: subject });
    case "user.sign-out":
      return i18n.t("ended all sessions of {what}", { what: subject });
    case "user.token":
      return i18n.t("created an API token for {what}", { what: subject });
    case "user.token.delete":
      return i18n.t("revoked the API token for {what}", { what: subject });
    case "credentials":
    case "credentials.delete":
      return i18n.t("changed sign-in credentials");
    case "privacy.erase":
      return i18n.t("ran or previewed a personal data erasure");
    case "break-glass":
      return describeBreakGlass("request");
    case "break-glass.approve":
      return describeBreakGlass("approve");
    case "break-glass.end":
      return describeBreakGlass("end");
    default:
      return i18n.t("performed an admin action: {action}", { action });
  }
}
