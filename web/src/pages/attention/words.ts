import { i18n } from "@lingui/core";
import type { Attention, Take, Work } from "../../api/attention";
import type { Entity, Field } from "../../api/types";

// sentence says what has happened; name gives people the names that they are known by. Only what has no
// words here comes in those of the node.
export function sentence(item: Attention, entity?: Entity, name = (who: string) => who): string {
  const field = entity?.fields.find((f) => f.name === item.field)?.label;
  if (item.kind === "rejected" && entity) return refusal(item, entity, name(item.actor ?? ""));
  if (item.kind === "duplicate" && item.ops?.[0]?.op === "restore" && item.title) {
    return i18n.t("{title} was entered at two places that did not hear of each other. The two are one record now.", {
      title: item.title,
    });
  }
  if (item.code !== "conflict" || !field || !item.title || !item.kept?.actor || !item.lost?.actor) return item.message;
  const what = { field, title: item.title, first: name(item.lost.actor), second: name(item.kept.actor) };
  if (item.kind === "parked") {
    return i18n.t("{first} proposes another {field} of {title}, which {second} has changed meanwhile.", what);
  }
  if (what.first === what.second) {
    return i18n.t("{first} changed {field} of {title} at two places that did not hear of each other.", what);
  }
  return i18n.t("{first} and {second} both changed {field} of {title} and had not seen each other’s edit.", what);
}

// blamed is the field for whose value an edit was refused: the node's words begin with its name.
export function blamed(item: Attention, entity: Entity): Field | undefined {
  const [name] = item.message.split(":");
  return entity.fields.find((f) => f.name === name && !f.read_only);
}

function refusal(item: Attention, entity: Entity, who: string): string {
  const field = blamed(item, entity);
  const given = item.ops?.find((op) => op.record === item.record)?.fields ?? {};
  const title =
    item.title ||
    entity.title
      .map((name) => given[name] ?? "")
      .join(" ")
      .trim() ||
    entity.label;
  if (field && item.code === "duplicate_key") {
    return i18n.t(
      "What {who} entered for {title} was not taken: another record has this {field} already. Change it, and save again.",
      {
        who,
        title,
        field: field.label,
      },
    );
  }
  const reason = field ? `${field.label}${item.message.slice(field.name.length)}` : item.message;
  return i18n.t("What {who} entered for {title} was not taken. {reason}", { who, title, reason });
}

// owed says what is to be done by when.
export function owed(work: Work): string {
  const day = work.what === "task";
  const at = new Date(day ? `${work.by}T00:00:00` : work.by); // a date alone would be read as of Greenwich
  const by = at.toLocaleString(i18n.locale, { dateStyle: "medium", timeStyle: day ? undefined : "short" });
  if (work.what === "answer") return i18n.t("an answer was promised by {by}", { by });
  if (work.what === "solve") return i18n.t("a solution was promised by {by}", { by });
  return i18n.t("should have been done by {by}", { by });
}

export function kindOf(kind: Attention["kind"]): string {
  switch (kind) {
    case "conflict":
      return i18n.t("Two edits");
    case "parked":
      return i18n.t("Waits for review");
    case "rejected":
      return i18n.t("Refused");
    case "duplicate":
      return i18n.t("Entered twice");
    case "alert":
      return i18n.t("Warning");
    case "notice":
      return i18n.t("Notice");
  }
}

export function actionOf(take: Take, kind: Attention["kind"]): string {
  if (kind === "duplicate" && take === "apply") return i18n.t("They are two: part them");
  if (kind === "duplicate" && take === "dismiss") return i18n.t("They are the same");
  switch (take) {
    case "lost":
      return i18n.t("Use the other value");
    case "kept":
      return i18n.t("Keep what stands");
    case "apply":
      return kind === "rejected" ? i18n.t("Save again") : i18n.t("Apply it again");
    case "dismiss":
      return kind === "alert" || kind === "notice" ? i18n.t("I have seen it") : i18n.t("Dismiss");
  }
}

// isAlike reports whether two items can be settled the same way without looking at each.
export const isAlike = (a: Attention, b: Attention): boolean =>
  a.id !== b.id &&
  a.kind === b.kind &&
  a.code === b.code &&
  a.entity === b.entity &&
  a.kind !== "rejected" &&
  String(a.takes) === String(b.takes);
