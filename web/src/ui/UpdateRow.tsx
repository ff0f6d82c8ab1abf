import { i18n } from "@lingui/core";
import type { ReactNode } from "react";
import { useEntity } from "../api/hooks";
import type { Notification, Update } from "../api/notifications";
import { useUserName } from "../api/records";
import { IconTile } from "./Avatar";
import { RelativeDate } from "./FieldValue";
import { activityIconOf, type IconName, iconOf } from "./Icon";
import { fieldsNamed } from "./labels";
import css from "./parts.module.css";
import { Row } from "./Rows";

interface Props {
  update: Update & Partial<Pick<Notification, "kind">>;
  marker?: ReactNode;
  onOpen?: () => void;
}

const icons: Record<string, IconName> = { mention: "mention", reminder: "bell", mailbox: "mail" };

// UpdateRow shows a change or a notification. A logged activity opens on the timeline of the record that it is about.
export function UpdateRow({ update, marker, onOpen }: Props) {
  const { record, about, kind, activity_kind: activityKind } = update;
  const entity = useEntity(record.entity);
  const who = useUserName()(update.by);
  const fields = entity
    ? fieldsNamed(entity, update.fields)
        .slice(0, 3)
        .map((f) => f.label)
        .join(", ")
    : "";
  const texts = {
    mention: i18n.t("{who} mentioned you", { who }),
    assignment: i18n.t("{who} assigned this to you", { who }),
    claim_lost: i18n.t("Someone else was assigned this before your claim arrived"),
    unrouted: i18n.t("Customer request that the site of its queue cannot see"),
    request: i18n.t("New customer request"),
    reply: i18n.t("New customer message"),
    reminder: i18n.t("Reminder"),
    due: i18n.t("Task due"),
    mailbox: i18n.t("Connection broken. Reconnect the mailbox"),
    undelivered: i18n.t("Delivery problem"),
    held_email: i18n.t("Held email needs a review"),
    follow: fields ? i18n.t("{who} changed {fields}", { who, fields }) : i18n.t("Added by {who}", { who }),
  };
  const target = activityKind && about ? about : record;
  return (
    <Row
      start={
        <IconTile name={icons[kind ?? ""] ?? (activityKind ? activityIconOf(activityKind) : iconOf(record.entity))} />
      }
      title={record.title || (entity?.label ?? "")}
      to={
        kind === "mailbox"
          ? "/admin/mailboxes"
          : kind === "held_email"
            ? "/emails?view=held"
            : `/${target.entity}/${target.id}`
      }
      detail={[texts[kind ?? "follow"], about?.title].filter(Boolean).join(" · ")}
      onOpen={onOpen}
      end={
        <>
          <span className={css.muted}>
            <RelativeDate value={kind === "due" ? update.at.slice(0, 10) : update.at} />
          </span>
          {marker}
        </>
      }
    />
  );
}
