import { i18n } from "@lingui/core";
import { type ReactNode, useState } from "react";
import { useUserName } from "../../api/records";
import type { Item } from "../../api/types";
import { Icon } from "../../ui/Icon";
import { colon } from "../../ui/labels";
import { enteredBy } from "./author";
import { Delivery, DeliveryTags } from "./Delivery";
import { EmailActions } from "./EmailActions";
import { EmailContent } from "./EmailContent";
import css from "./email.module.css";
import { WriterTag } from "./WriterTag";

interface Props {
  item: Item; // an activity
  expanded: boolean; // at first
  date?: ReactNode;
}

// EmailMessage shows an email or fax. Its content loads when it is expanded.
export function EmailMessage({ item, expanded, date }: Props) {
  const [open, setOpen] = useState(expanded);
  const userName = useUserName();
  const recipients: [string, unknown][] = [
    [i18n.t({ id: "label/To", message: "To" }), item.recipients ?? item.number],
    [i18n.t({ id: "label/Cc", message: "Cc" }), item.copies],
    [i18n.t({ id: "label/Bcc", message: "Bcc" }), item.blind_copies],
    [i18n.t({ id: "label/Reply to", message: "Reply to" }), item.reply_to],
  ];
  return (
    <article className={css.message} aria-label={String(item.subject ?? "")}>
      <button type="button" className={css.head} aria-expanded={open} onClick={() => setOpen(!open)}>
        <b>{String(item.sender ?? userName(item.created_by))}</b>
        <WriterTag actor={enteredBy(item)} />
        <DeliveryTags item={item} />
        {date}
        <Icon name={open ? "expand" : "collapsed"} size={14} />
        <small>
          {recipients.flatMap(([label, value]) => (value ? [`${label}${colon()}${value}`] : [])).join(" · ")}
        </small>
        {!open && <span className={css.preview}>{String(item.body ?? "").slice(0, 200)}</span>}
      </button>
      <Delivery item={item} />
      {open && <EmailContent id={item.id} />}
      {open && <EmailActions item={item} />}
    </article>
  );
}
