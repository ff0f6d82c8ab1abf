import { i18n } from "@lingui/core";
import { Button, Group, NativeSelect } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { mailboxesQuery } from "../../api/email";
import { useEntity, useItem } from "../../api/hooks";
import { useRecords, useReport } from "../../api/lists";
import type { Item, RecordRef } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { RelativeDate } from "../../ui/FieldValue";
import { allOf, quoted, searchFilter } from "../../ui/filter/text";
import { Icon } from "../../ui/Icon";
import { fieldsNamed } from "../../ui/labels";
import { ButtonLink } from "../../ui/links";
import { EmptyState, PageHeader, RowsSkeleton, Tab, TabBar } from "../../ui/Panel";
import css from "../desk/desk.module.css";
import { QuickSearch } from "../list/QuickSearch";
import { DeliveryTags } from "./Delivery";
import { HeldEmails } from "./HeldEmails";
import { Thread } from "./Thread";

type InboxSearch = Partial<Record<"view" | "mailbox" | "q" | "email", string>>;

const listedFields =
  "subject at direction sender recipients contact lead delivery automatic authentication_failed".split(" ");

// InboxPage lists the emails that the user can see, next to the conversation of the selected one.
export function InboxPage() {
  const search = useSearch({ from: "/emails" });
  const { view = "inbox", mailbox = "", q = "" } = search;
  const navigate = useNavigate();
  const update = (next: InboxSearch) =>
    navigate({ to: "/emails", search: { ...search, email: undefined, ...next }, replace: true });
  const activity = useEntity("activity");
  const visible = (names: string[]) => (activity ? fieldsNamed(activity, names).map((f) => f.name) : []);
  const mailboxes = useQuery(mailboxesQuery).data ?? [];
  const noAccount = ["account == null", ...mailboxes.flatMap((m) => (m.account ? [`account == "${m.account}"`] : []))];
  const unmatched = visible(["contact", "lead", "opportunity", "case"]).map((name) => `${name} == null`);
  const views: [id: string, label: string, filter: string][] = [
    ["inbox", i18n.t("Inbox"), 'direction == "in"'],
    ["unmatched", i18n.t("Unmatched"), allOf('direction == "in"', noAccount.join(" || "), ...unmatched)],
    ["sent", i18n.t("Sent email"), 'direction == "out" && (delivery == null || delivery == "sent")'],
    ["outbox", i18n.t("Not sent yet"), 'delivery in ["draft", "queued"]'],
    ["failed", i18n.t("Delivery problems"), 'delivery in ["failed", "bounced", "unknown"]'],
  ];
  const filter = allOf(
    'kind == "email" && (mailbox != null || delivery != null)',
    views.find(([id]) => id === view)?.[2] ?? "",
    mailbox && `mailbox == ${quoted(mailbox)}`,
    activity ? searchFilter(activity, q) : "",
  );
  const list = useRecords({ entity: "activity", filter, sort: "-at", fields: visible(listedFields).join() });
  const emails = list.data?.pages.flatMap((page) => page.items);
  const selected = useItem("activity", search.email ?? "");
  const seesHeld = useEntity("held_email") !== undefined;
  const held = useReport({ entity: "held_email", filter: 'status == "held"', measure: "count" }, seesHeld);
  const header = (
    <>
      <PageHeader
        title={i18n.t("Emails")}
        actions={
          <ButtonLink to="/admin/mailboxes" variant="default" leftSection={<Icon name="gear" />}>
            {i18n.t("Mailboxes")}
          </ButtonLink>
        }
      />
      <TabBar label={i18n.t("Views")}>
        {views.map(([id, label]) => (
          <Tab key={id} active={id === view} onClick={() => update({ view: id })}>
            {label}
          </Tab>
        ))}
        {seesHeld && (
          <Tab
            active={view === "held"}
            count={Number(held.data?.totals[0]) || undefined}
            onClick={() => update({ view: "held" })}
          >
            {i18n.t("Held emails")}
          </Tab>
        )}
      </TabBar>
    </>
  );
  if (view === "held")
    return (
      <div className={css.page}>
        {header}
        <HeldEmails />
      </div>
    );
  return (
    <div className={css.page}>
      {header}
      <ErrorAlert error={list.error ?? selected.error} />
      <div className={css.desk} data-two-panes data-chosen={search.email ? true : undefined}>
        <div className={css.list}>
          <Group gap="xs" p="xs" wrap="nowrap">
            <QuickSearch text={q} onChange={(q) => update({ q: q || undefined })} />
            <NativeSelect
              size="xs"
              flex={1}
              aria-label={i18n.t("Mailboxes")}
              value={mailbox}
              data={[{ value: "", label: i18n.t("All mailboxes") }, ...mailboxes.map((m) => m.address)]}
              onChange={(e) => update({ mailbox: e.currentTarget.value || undefined })}
            />
          </Group>
          {list.isPending && <RowsSkeleton rows={8} />}
          {emails?.length === 0 && (
            <EmptyState
              icon="mail"
              title={i18n.t("No emails here")}
              hint={i18n.t("Connect a mailbox to receive email, or open a record to send one.")}
            />
          )}
          <ul className={css.cases} aria-label={i18n.t("Emails")}>
            {emails?.map((email) => (
              <EmailRow
                key={email.id}
                email={email}
                selected={email.id === search.email}
                onClick={() => update({ email: email.id })}
              />
            ))}
            {list.hasNextPage && (
              <li>
                <button type="button" onClick={() => list.fetchNextPage()}>
                  {i18n.t("Show more")}
                </button>
              </li>
            )}
          </ul>
        </div>
        <Button
          className={css.back}
          variant="subtle"
          size="compact-sm"
          leftSection={<Icon name="left" />}
          onClick={() => update({})}
        >
          {i18n.t("Back to the list")}
        </Button>
        <div>
          {selected.isSuccess && (
            <Thread key={selected.data.id} item={selected.data} title={subjectOf(selected.data)} />
          )}
          {!search.email && Boolean(emails?.length) && (
            <EmptyState
              icon="mail"
              title={i18n.t("No email selected")}
              hint={i18n.t("Select an email to read its conversation.")}
            />
          )}
        </div>
      </div>
    </div>
  );
}

const subjectOf = (email: Item) => String(email.subject ?? i18n.t("(no subject)"));

function EmailRow({ email, selected, onClick }: { email: Item; selected: boolean; onClick: () => void }) {
  const person = (email.contact ?? email.lead) as RecordRef | undefined;
  const party = email.direction === "in" ? (email.sender ?? person?.title) : person?.title || email.recipients;
  return (
    <li>
      <button type="button" aria-current={selected || undefined} onClick={onClick}>
        <span className={css.subject}>{String(party ?? "")}</span>
        <DeliveryTags item={email} />
        <RelativeDate value={String(email.at)} />
        <span className={css.meta}>{subjectOf(email)}</span>
      </button>
    </li>
  );
}
