import { i18n } from "@lingui/core";
import { Group } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useUserName } from "../../api/records";
import type { Item } from "../../api/types";
import { Icon } from "../../ui/Icon";
import { splitAddresses } from "./addresses";
import { enteredBy } from "./author";
import { ComposeButton } from "./ComposeButton";
import { Delivery, DeliveryTags } from "./Delivery";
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
  const target = { entity: "activity", record: item.id };
  const canReply = item.kind === "email" && item.automatic !== "bounce" && (item.delivery ?? "sent") === "sent";
  const button = { variant: "subtle", size: "compact-sm" };
  return (
    <article className={css.message} aria-label={String(item.subject ?? "")}>
      <button type="button" className={css.head} aria-expanded={open} onClick={() => setOpen(!open)}>
        <b>{String(item.sender ?? userName(item.created_by))}</b>
        <WriterTag actor={enteredBy(item)} />
        <DeliveryTags item={item} />
        {date}
        <Icon name={open ? "expand" : "collapsed"} size={14} />
        <small>{recipients.flatMap(([label, value]) => (value ? [`${label}: ${value}`] : [])).join(" · ")}</small>
        {!open && <span className={css.preview}>{String(item.body ?? "").slice(0, 200)}</span>}
      </button>
      <Delivery item={item} />
      {open && <EmailContent id={item.id} />}
      {open && canReply && (
        <Group gap={0} ms={-8} mt={4}>
          <ComposeButton target={target} icon="return" label={i18n.t("Reply")} {...button} />
          {splitAddresses([item.recipients, item.copies].join()).length > 1 && (
            <ComposeButton
              target={{ ...target, reply_all: true }}
              icon="people"
              label={i18n.t("Reply all")}
              {...button}
            />
          )}
          <ComposeButton target={{ ...target, forward: true }} icon="mail" label={i18n.t("Forward")} {...button} />
        </Group>
      )}
    </article>
  );
}
