import { i18n } from "@lingui/core";
import type { Privilege } from "../api/currentUser";
import { settingsPages } from "../ui/settingsPages";
import type { Screen } from "./screens";

// A Guide is the short help article for a screen.
interface Guide {
  screen: Screen;
  label: string;
  steps: string[];
}

// guidesFor returns the guides for the screens that a user with the given privileges can open.
export function guidesFor(privileges: Privilege[]): Guide[] {
  const denied = settingsPages().filter((page) => page.privilege && !privileges.includes(page.privilege));
  return guides().filter((guide) => !denied.some((page) => page.to === `/admin/${guide.screen}`));
}

export const guides = (): Guide[] => [
  {
    screen: "home",
    label: i18n.t("Start your day"),
    steps: [
      i18n.t("Overdue items are listed first, followed by items due this week."),
      i18n.t("Click a figure to open the records behind it."),
      i18n.t("“Needs review” lists changes that are waiting for a decision."),
      i18n.t("Use the switch at the top right to see your own work or everyone’s."),
    ],
  },
  {
    screen: "list",
    label: i18n.t("Work with lists"),
    steps: [
      i18n.t("Click a column header to sort, or drag its edge to resize it."),
      i18n.t(
        "The tabs are ready-made and saved views. Point at a row to preview it, and press J or K for the next or previous one.",
      ),
      i18n.t("Add a filter to narrow the list. Save it as a view to use it again."),
      i18n.t("Select several records to update, delete, or export them at once. You can undo a mass update."),
    ],
  },
  {
    screen: "record",
    label: i18n.t("Edit a record"),
    steps: [
      i18n.t("Click a value to edit it inline. Press Enter to save or Esc to cancel."),
      i18n.t("The icon next to the value shows whether your change is saved locally or synced."),
      i18n.t("Type @ in a note to notify a colleague. Follow a record to be notified when others change it."),
      i18n.t("The history shows who changed what and when. You can undo any change there."),
    ],
  },
  {
    screen: "new",
    label: i18n.t("Create a record"),
    steps: [
      i18n.t("Fill in the fields you know. Your draft is kept even if you leave the page."),
      i18n.t("Possible duplicates are shown before you save."),
    ],
  },
  {
    screen: "reviews",
    label: i18n.t("Resolve a conflict"),
    steps: [
      i18n.t(
        "Two people can change the same field while a branch is offline. One value is applied, and the other is listed here for review.",
      ),
      i18n.t("Compare the values, then keep the current one or apply the other. Nothing is lost either way."),
    ],
  },
  {
    screen: "dashboards",
    label: i18n.t("Work with dashboards"),
    steps: [
      i18n.t("Click a number or a bar to see its records. Click a widget title to open the report."),
      i18n.t("“Customize” creates a copy of the dashboard, where you can add, move, resize, and remove widgets."),
      i18n.t("The note below the widgets shows when the data was last updated."),
    ],
  },
  {
    screen: "reports",
    label: i18n.t("Create a report"),
    steps: [
      i18n.t("Select the records, grouping, and metrics. The results update immediately."),
      i18n.t("Use a formula to calculate with fields, such as quantity*unit_price*(1-discount/100)."),
      i18n.t("Save the report to reuse it, add it to a dashboard, or schedule email delivery."),
    ],
  },
  {
    screen: "insights",
    label: i18n.t("Analyze your data"),
    steps: [
      i18n.t("Each tab analyzes the records that you can view. Click a chart or a number to open its records."),
      i18n.t("To analyze an earlier period, change the date at the top."),
      i18n.t("A back-test compares past predictions with what happened. Check it before you rely on a prediction."),
    ],
  },
  {
    screen: "emails",
    label: i18n.t("Send and receive email"),
    steps: [
      i18n.t("Open a record and click Send email. Its timeline shows whether the email was sent, and the replies."),
      i18n.t("Connect a mailbox to send from its address and see its email on timelines."),
      i18n.t("Email from an unknown sender is under Unmatched. Link it to a record there."),
    ],
  },
  {
    screen: "desk",
    label: i18n.t("Handle support cases"),
    steps: [
      i18n.t("Cases are sorted by due time. The timer next to each case shows the time remaining."),
      i18n.t(
        "Assign a case to yourself, write a reply, and insert an article if one applies. Press j and k to move between cases.",
      ),
      i18n.t("The timer pauses while you are waiting for the customer."),
    ],
  },
  {
    screen: "call",
    label: i18n.t("Take a call"),
    steps: [
      i18n.t("Enter the phone number in any format to see the caller and their open items."),
      i18n.t("Add notes and next steps. The call duration is logged automatically."),
      i18n.t("Phone software can open this page automatically at {address}.", { address: "/app/call?number=…" }),
    ],
  },
  {
    screen: "agenda",
    label: i18n.t("Use the calendar"),
    steps: [
      i18n.t("Click a free time slot to add a meeting or a task."),
      i18n.t("Drag an event to reschedule it, or select it and press Alt and an arrow key."),
      i18n.t("Use the controls at the top to choose whose calendar and which dates to show."),
    ],
  },
  {
    screen: "import",
    label: i18n.t("Import a file"),
    steps: [
      i18n.t("Upload a file and select the object to import. The first row must contain column names."),
      i18n.t("Review the column mapping, then validate all rows. Nothing changes until you start the import."),
      i18n.t("Fix invalid cells inline. You can undo an import for 14 days."),
      i18n.t("For an export from another CRM, upload all its files at once and review the plan."),
    ],
  },
  {
    screen: "fleet",
    label: i18n.t("Work offline"),
    steps: [
      i18n.t("Keep working as usual. Your changes are saved at your branch and sync when the connection is restored."),
      i18n.t("The badge next to your branch name at the top shows how many changes are pending."),
      i18n.t(
        "Lines on the map connect each branch to the node that serves it. Red indicates a problem, and the list explains how to fix it.",
      ),
    ],
  },
  {
    screen: "company",
    label: i18n.t("Set up your company"),
    steps: [
      i18n.t("Changes apply as soon as you save them."),
      i18n.t("The currency is used for totals. Changing it does not change any stored amount."),
    ],
  },
  {
    screen: "rates",
    label: i18n.t("Exchange rates"),
    steps: [
      i18n.t("A rate applies from its date until the next rate."),
      i18n.t("Prices and totals use the rate of the record’s date. Filters, sorting, and rules use today’s rate."),
    ],
  },
  {
    screen: "users",
    label: i18n.t("Add and remove users"),
    steps: [
      i18n.t("Invite a user with an email address and a role, then send them the link. It can be used only once."),
      i18n.t(
        "If a user loses their phone or password, reset their credentials on their user page and send them the setup link.",
      ),
      i18n.t("When a user leaves, open their user page, deactivate the user, and reassign their customers."),
    ],
  },
  {
    screen: "roles",
    label: i18n.t("Set roles and permissions"),
    steps: [
      i18n.t("A role sets an access level for each object: None, Own, Team, Territory, or All."),
      i18n.t("Before you save, the page shows which users gain or lose access."),
      i18n.t("You can also check why a specific user can or cannot access a record."),
    ],
  },
  {
    screen: "territories",
    label: i18n.t("Assign territories to a branch"),
    steps: [
      i18n.t("Assign territories to a site. Its servers download the data automatically."),
      i18n.t(
        "When you remove a territory, its data is deleted from the servers of that site but remains at head office.",
      ),
    ],
  },
  {
    screen: "tokens",
    label: i18n.t("Create an API key"),
    steps: [
      i18n.t("Create a role with only the permissions the integration needs, then create an API key with that role."),
      i18n.t("Copy the key right away, because it is shown only once. If it is compromised, revoke it here."),
    ],
  },
  {
    screen: "audit",
    label: i18n.t("Search the audit log"),
    steps: [
      i18n.t("Filter by user, record, or date. From any entry, you can list everyone who viewed that record."),
      i18n.t("Head office has the events of all sites. A branch shows only its own."),
    ],
  },
  {
    screen: "break-glass",
    label: i18n.t("Request break-glass access"),
    steps: [
      i18n.t("Request the role you need and give a reason. Another user approves the request here."),
      i18n.t("Access expires automatically. Everything you do with it is recorded in the audit log."),
    ],
  },
  {
    screen: "privacy",
    label: i18n.t("Handle a privacy request"),
    steps: [
      i18n.t("Search for the person, select all their records, and export the data."),
      i18n.t("Personal data can only be erased at head office. A preview shows what will happen to each record."),
    ],
  },
  {
    screen: "entities",
    label: i18n.t("Add a custom field or object"),
    steps: [
      i18n.t(
        "Add fields and objects at head office. You can preview changes before saving, and other users can keep working.",
      ),
      i18n.t("Deactivated fields and objects keep their data and can be reactivated."),
      i18n.t("Drag fields or use the arrows to change the page layout."),
    ],
  },
  {
    screen: "rules",
    label: i18n.t("Create a rule"),
    steps: [
      i18n.t(
        'Enter a condition that records must meet, such as amount > 0 || stage != "Closed Won", and an error message.',
      ),
      i18n.t("Test the rule before you activate it to see which records would fail."),
      i18n.t("Branches enforce rules even while offline."),
    ],
  },
  {
    screen: "workflows",
    label: i18n.t("Create a workflow"),
    steps: [
      i18n.t("Click the first card to choose when the workflow starts, then add steps."),
      i18n.t("Use a dry run to test it on a record before you save."),
      i18n.t("A change made at an offline branch starts its workflows when it reaches head office."),
    ],
  },
  {
    screen: "webhooks",
    label: i18n.t("Set up a webhook"),
    steps: [
      i18n.t("Add a webhook to notify another system when records change."),
      i18n.t("Failed deliveries are retried automatically. The delivery log shows each attempt."),
    ],
  },
  {
    screen: "jobs",
    label: i18n.t("Retry a failed job"),
    steps: [
      i18n.t("A job fails when it has no retries left. Fix the cause, then retry it."),
      i18n.t("After a restore from a backup, the queue stays paused until you resume it."),
    ],
  },
  {
    screen: "phone",
    label: i18n.t("Connect a phone system"),
    steps: [i18n.t("Add a line, choose its agents, and enter its address in your phone system.")],
  },
  {
    screen: "forms",
    label: i18n.t("Put a form on your website"),
    steps: [i18n.t("Create a form, then click Embed and paste the code into your page.")],
  },
  {
    screen: "refusals",
    label: i18n.t("Find out why input was refused"),
    steps: [i18n.t("This list covers this node since it started. Earlier refusals are in the audit log.")],
  },
  {
    screen: "pipelines",
    label: i18n.t("Edit pipeline stages"),
    steps: [
      i18n.t("Each stage has a probability. It applies to every opportunity in that stage unless it is overridden."),
    ],
  },
];
