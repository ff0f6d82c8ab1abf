import { i18n } from "@lingui/core";
import { errorText, serverText } from "../../api/errorText";
import { queryClient } from "../../api/hooks";
import { type AgendaItem, headOffice, type Op, type ReviewAction, type ReviewItem } from "../../api/reviews";
import type { Entity, Field } from "../../api/types";
import { formatDate, formatDateTime } from "../../ui/format";
import { colon } from "../../ui/labels";
import { slug } from "../territories/slug";

// isMerged tells duplicates that were merged automatically from those whose merge is only suggested.
const isMerged = (item: ReviewItem) => item.kind === "duplicate" && item.ops?.[0]?.op === "restore";

// describeReview returns a localized description of a review item, or the server's message if no localized
// text applies. The name function converts an actor to a display name.
export function describeReview(item: ReviewItem, entity?: Entity, name = (actor: string) => actor): string {
  const text = item.work ? describeWork(item.work) : describeEdit(item, entity, name);
  return item.kind === "alert" || item.kind === "notice" ? text : withoutIds(text); // these may quote a command
}

// withoutIds removes record IDs from a server message, because they mean nothing to a user.
export const withoutIds = (text: string) => text.replace(/ ?[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}:?/g, "").trim();

function describeWork({ name, site, changes }: NonNullable<ReviewItem["work"]>): string {
  return i18n.t(
    "{name} lost access, but made {n, plural, one {# change} other {# changes}} at {site} before that branch learned of it. This work is on hold until you accept or discard it.",
    { name, n: changes, site: siteLabel(site) },
  );
}

// isAboutMovedCustomer recognizes the rejection of an edit for an account that the author's site no longer holds, and
// the author's notice of it. The notice has no code, so this reads the message.
function isAboutMovedCustomer({ kind, entity, message }: ReviewItem): boolean {
  const reason = `because ${entity === "account" ? "it" : "its account"} is not in the territories`;
  return (kind === "rejected" || kind === "notice") && message.includes(reason);
}

function describeEdit(item: ReviewItem, entity: Entity | undefined, name: (actor: string) => string): string {
  const field = entity?.fields.find((f) => f.name === item.field)?.label;
  if (String(item.code) === "masters_rolled_back") {
    const numbers = item.message.slice(item.message.lastIndexOf(": ") + 2).replaceAll(" to ", " – ");
    return i18n.t(
      "Head office’s server went back to an earlier state, for example to a snapshot of a virtual machine. The branches resend their own edits, and keep the records that head office lost for 30 days. Outgoing email and other jobs are paused. Follow “Roll back a master” in the backup guide, and then acknowledge this warning. These document numbers are skipped: {numbers}",
      { numbers },
    );
  }
  const [, revoked] = /so it was revoked again\. (.*)\. A user who can no longer/s.exec(item.message) ?? [];
  if (String(item.code) === "revoked_again" && revoked) {
    return i18n.t(
      "The restore brought back access that had been revoked since the backup, so it was revoked again. {revoked}. A user who can no longer sign in needs a new invitation. Roles, teams and other access that head office gave after the backup are not restored; give them again.",
      { revoked },
    );
  }
  if (item.kind === "collision")
    return (item.title && describeCollision(item.invariant, item.title)) || serverText(item.message);
  if (item.kind === "rejected" && item.code === "depends_on")
    return i18n.t("This edit needs a new record that was rejected. Resolve the item about that record first.");
  if (isAboutMovedCustomer(item)) {
    const text = i18n.t(
      "This edit was not saved, because the customer moved out of the branch’s territories before it synced. Someone who can edit the customer must click “Save again”.",
    );
    return item.kind === "notice" ? `${text} ${i18n.t("Your later edits for this customer await review too.")}` : text;
  }
  if (item.kind === "rejected" && entity) return describeRejection(item, entity, name(item.actor ?? ""));
  if (isMerged(item) && item.title) {
    return i18n.t("{title} was created at two sites before the sites had synced. The records have been merged.", {
      title: item.title,
    });
  }
  if (item.kind === "parked" && item.code === "invalid" && field)
    return i18n.t(
      "The value for {field} was no longer available when this edit synced, so it was not saved. Choose another.",
      { field },
    );
  if (item.code === "rule" && entity && rejectedField(item, entity)) return describeViolation(item.message, entity);
  if (item.code !== "conflict" || !field || !item.title || !item.kept?.actor || !item.lost?.actor)
    return serverText(item.message);
  const messageValues = { field, title: item.title, first: name(item.lost.actor), second: name(item.kept.actor) };
  if (item.kind === "parked") {
    return i18n.t(
      "{first} proposed a change to {field} on {title}, but {second} has changed it in the meantime.",
      messageValues,
    );
  }
  if (messageValues.first === messageValues.second) {
    return i18n.t("{first} changed {field} on {title} at two sites before either edit had synced.", messageValues);
  }
  return i18n.t(
    "{first} and {second} both changed {field} on {title} without seeing each other’s edit.",
    messageValues,
  );
}

function describeCollision(invariant: string | undefined, title: string): string | undefined {
  switch (invariant) {
    case "deleted_parent":
      return i18n.t("One site deleted {title} while another added or changed related records.", { title });
    case "cycle":
      return i18n.t(
        "Edits at different sites formed a cycle that makes {title} its own ancestor. Clear one of the links.",
        { title },
      );
    case "fulfilled_order_kept":
      return i18n.t("One site deleted order {title} or one of its lines while another shipped or invoiced it.", {
        title,
      });
    case "canceled_order_unfulfilled":
      return i18n.t("One site canceled order {title} while another shipped or invoiced it.", { title });
    case "held_order_unfulfilled":
      return i18n.t("One site put order {title} on hold while another shipped or invoiced it.", { title });
    case "rejected_order_unfulfilled":
      return i18n.t("Head office rejected order {title} while a branch shipped or invoiced it.", { title });
    case "fulfilled_at_order_price":
      return i18n.t("One site changed the products or prices of order {title} while another shipped or invoiced it.", {
        title,
      });
    case "fulfilled_for_order_account":
      return i18n.t("One site moved order {title} to another account while another site shipped or invoiced it.", {
        title,
      });
    case "fulfilled_within_order":
      return i18n.t(
        "After edits at two sites, the shipped or invoiced quantity of order {title} exceeds the ordered quantity.",
        {
          title,
        },
      );
    case "return_within_shipped":
      return i18n.t("After edits at two sites, the returned quantity of order {title} exceeds the shipped quantity.", {
        title,
      });
    case "settled_invoice_kept":
      return i18n.t("One site deleted invoice {title} while another recorded a payment or credit note for it.", {
        title,
      });
    case "void_invoice_unsettled":
      return i18n.t("One site voided invoice {title} while another recorded a payment or credit note for it.", {
        title,
      });
    case "credit_within_invoice":
      return i18n.t("After edits at two sites, the credited amount of invoice {title} exceeds its total.", { title });
    case "credit_not_negative":
      return i18n.t("After edits at two sites, credit note {title} is issued with a negative total.", { title });
    case "refund_within_paid":
      return i18n.t("After edits at two sites, the refunded amount of invoice {title} exceeds the amount paid.", {
        title,
      });
    case "payment_matches_invoice_account":
      return i18n.t(
        "Payment {title} is allocated to an invoice of another account. Unlink the payment, or correct its account.",
        { title },
      );
    case "invoice_lines_priced":
      return i18n.t("One site issued invoice {title} while another left one of its lines without a price.", { title });
    case "payment_within_invoice":
      return i18n.t(
        "Payments or credit notes from two sites add up to more than invoice {title}. Refund the difference, or reverse a payment or credit note that was recorded in error.",
        { title },
      );
    case "recorded_once":
      return i18n.t(
        "Two sites each recorded the same payment, shipment, invoice or credit note for {title}. Dismiss this item if both are correct.",
        {
          title,
        },
      );
    case "issued_as_seen":
      return i18n.t("One site issued {title} while another changed the draft, so the customer’s copy may differ.", {
        title,
      });
  }
}

// remedyLabel describes what a remedy does to the record with that name.
export function remedyLabel(action: string, name: string): string {
  switch (action) {
    case "void":
      return i18n.t("Void {name}", { name });
    case "recall":
      return i18n.t("Recall {name}", { name });
    case "confirm":
      return i18n.t("Confirm {name}", { name });
    case "increase":
      return i18n.t("Increase the quantity of {name}", { name });
    case "revert":
      return i18n.t("Revert the change to {name}", { name });
    case "restore":
      return i18n.t("Restore {name}", { name });
    case "unlink":
      return i18n.t("Unlink {name}", { name });
    case "delete":
      return i18n.t("Delete {name}", { name });
    default:
      return i18n.t("Apply the edit to {name}", { name });
  }
}

// rejectedField returns the field whose value caused the rejection. The server's message starts with the
// field name.
export function rejectedField(item: ReviewItem, entity: Entity): Field | undefined {
  if (item.code === "depends_on") return undefined; // the value is right, but its record is not saved yet
  const name = item.field ?? item.message.split(":")[0];
  return entity.fields.find((f) => f.name === name && !f.read_only);
}

// missingLink returns the field that links to the record for whose absence the edit was rejected. It may be a field of
// any of the edit's records, such as a line.
export function missingLink(item: ReviewItem, entities: Entity[] = []): Field | undefined {
  if (item.code !== "not_found") return undefined;
  const isMissing = (id: unknown) => typeof id === "string" && item.message.includes(`no record ${id}`);
  return item.ops
    ?.flatMap((op) => entities.find((e) => e.name === op.entity)?.fields.filter((f) => isMissing(op.fields?.[f.name])))
    .find((f) => f?.kind === "link");
}

// missingId returns the ID of the record that a not_found message names.
export const missingId = (message: string) => /no record ([\w-]+)/.exec(message)?.[1];

export const replacementHint = () =>
  i18n.t("The original value was not found. Choose a replacement. If it is not listed, it must be added again first.");

// describeMissingLink names the field to correct, if saving the item again has failed for the same missing record.
export const describeMissingLink = (item: ReviewItem, link: Field | undefined, refusal: string) =>
  link && missingId(refusal) === missingId(item.message) ? link.label + colon() + replacementHint() : undefined;

function describeRejection(item: ReviewItem, entity: Entity, actor: string): string {
  const field = rejectedField(item, entity);
  const submittedFields = item.ops?.find((op) => op.record === item.record)?.fields ?? {};
  const title =
    item.title ||
    entity.title
      .map((name) => submittedFields[name] ?? "")
      .join(" ")
      .trim() ||
    entity.label;
  if (field && item.code === "duplicate_key") {
    return i18n.t(
      "The edit to {title} by {who} was rejected: another record has the same {field}. Change the value and save again.",
      {
        who: actor,
        title,
        field: field.label,
      },
    );
  }
  const text = errorText(item.code ?? "", field ? item.message.slice(field.name.length + 2) : item.message);
  const reason = field ? `${field.label}: ${text}` : text;
  return i18n.t("The edit to {title} by {who} was rejected. {reason}", { who: actor, title, reason });
}

// dueLabel describes what is due and when.
export function dueLabel(item: AgendaItem): string {
  const formattedDue = item.kind === "task" ? formatDate(item.due) : formatDateTime(item.due);
  if (item.kind === "respond") return i18n.t("Response due {by}", { by: formattedDue });
  if (item.kind === "resolve") return i18n.t("Resolution due {by}", { by: formattedDue });
  return i18n.t("Due {date}", { date: formattedDue });
}

// entityLabel names the entity of a review item. Credentials are not in the schema that users see.
export const entityLabel = (name = "", entity?: Entity): string =>
  entity?.label ?? (name === "credential" ? i18n.t("Sign-in method") : name);

export function kindLabel(kind: ReviewItem["kind"]): string {
  switch (kind) {
    case "conflict":
      return i18n.t("Conflict");
    case "collision":
      return i18n.t("Collision");
    case "parked":
      return i18n.t("Pending review");
    case "rejected":
      return i18n.t("Rejected");
    case "duplicate":
      return i18n.t("Duplicate record");
    case "alert":
      return i18n.t("Warning");
    case "notice":
      return i18n.t("Notice");
  }
}

// holdsWork reports whether dismissing the item would discard edits.
export const holdsWork = ({ kind, ops }: ReviewItem) =>
  (kind === "parked" || kind === "rejected") && Boolean(ops?.length);

// rowsToCorrect returns one op for each record that may need a value of its own, or none if there is only one record.
export function rowsToCorrect(item: ReviewItem): Op[] {
  const rows = new Map<unknown, Op>();
  for (const op of item.ops ?? [])
    if (op.entity === item.entity && ["create", "patch", "fill"].includes(op.op) && !rows.has(op.record))
      rows.set(op.record, op);
  const hasOthers = rows.size > (rows.has(item.record) ? 1 : 0);
  return hasOthers && (item.code === "rule" || item.intent?.endsWith(".import")) ? [...rows.values()] : [];
}

// describeViolation replaces the field name in the message of a rule, which may follow a quoted title, with its label.
export const describeViolation = (message: string, entity?: Entity) =>
  message.replace(/^(".*?": )?(\w+): (.*)/s, (_, title = "", name, text) => {
    const label = name === entity?.name ? entity?.label : entity?.fields.find((f) => f.name === name)?.label;
    return `${title}${label ?? name}: ${serverText(text)}`;
  });

export function actionLabel(action: ReviewAction, item: ReviewItem): string {
  const { kind } = item;
  if (kind === "duplicate" && action === "apply") return isMerged(item) ? i18n.t("Unmerge") : i18n.t("Merge");
  if (kind === "duplicate" && action === "dismiss") return isMerged(item) ? i18n.t("Keep merged") : i18n.t("Keep both");
  if (item.work) return action === "apply" ? i18n.t("Accept this work") : i18n.t("Discard this work");
  if (action === "apply") return kind === "rejected" ? i18n.t("Save again") : i18n.t("Retry edit");
  if (holdsWork(item)) return i18n.t("Discard this work");
  return kind === "alert" || kind === "notice" ? i18n.t("Acknowledge") : i18n.t("Dismiss");
}

// siteLabel spells a site like the territory of the same name, if useTerritories has loaded that.
export function siteLabel(site: string): string {
  if (site === headOffice) return i18n.t("Head office");
  const territories = queryClient.getQueryData<{ name: string }[]>(["list", "territory", "all"]);
  const name = territories?.find((t) => slug(t.name) === site)?.name ?? site;
  return name.replace(/(^|-)./g, (initial) => initial.toUpperCase());
}

// decisionLabel names a bulk decision in favor of a site or, without one, the dismissal of the items.
export function decisionLabel(site: string): string {
  if (site === headOffice) return i18n.t("Use head office’s values");
  return site ? i18n.t("Use {site}’s values", { site: siteLabel(site) }) : i18n.t("Dismiss all");
}

// opLabel says what an op does to the record with that name.
export function opLabel(op: string, name: string): string {
  switch (op) {
    case "create":
    case "fill":
      return i18n.t("New record: {name}", { name });
    case "delete":
    case "restore":
      return remedyLabel(op, name);
    case "merge":
      return i18n.t("Merge {name} into another record", { name });
    case "set-add":
    case "counter-add":
      return i18n.t("Add to {name}", { name });
    case "set-remove":
      return i18n.t("Remove from {name}", { name });
    default:
      return i18n.t("Changes to {name}", { name });
  }
}
