import { i18n } from "@lingui/core";
import type { Screen } from "./screens";

// A Guide tells in a few sentences how to work with a screen.
export interface Guide {
  screen: Screen;
  label: string;
  steps: string[];
}

export const guides = (): Guide[] => [
  {
    screen: "today",
    label: i18n.t("How to begin the day"),
    steps: [
      i18n.t("Work from the top: what is late comes first, then what is due this week."),
      i18n.t("“To decide” leads to edits on which a person has to say a word."),
      i18n.t("Switch between your own work and that of the whole branch at the top right."),
    ],
  },
  {
    screen: "list",
    label: i18n.t("How to work with a list"),
    steps: [
      i18n.t("Click a column’s name to sort by it, and drag its edge to make it wider."),
      i18n.t("A filter keeps what you look for. Save it as a view to find it again."),
      i18n.t("Choose several records to change, delete or export them at once. A change can be undone."),
    ],
  },
  {
    screen: "record",
    label: i18n.t("How to change a record"),
    steps: [
      i18n.t("Click a value to change it where it stands. Enter saves, Esc leaves it as it was."),
      i18n.t("Beside the value you see how far your edit has come: saved here, or saved everywhere."),
      i18n.t("The history says who changed what and when, and each edit can be taken back there."),
    ],
  },
  {
    screen: "new",
    label: i18n.t("How to make a record"),
    steps: [
      i18n.t("Fill in what you know. What you type is kept, also when you leave the page."),
      i18n.t("If the same customer seems to be there already, you are shown it before you save."),
    ],
  },
  {
    screen: "attention",
    label: i18n.t("How to settle a conflict"),
    steps: [
      i18n.t(
        "Two people may change the same value while the line is cut. One value stands, and the other is kept here.",
      ),
      i18n.t("Compare both, and keep what stands or take the other one. Nothing is lost either way."),
    ],
  },
  {
    screen: "dashboards",
    label: i18n.t("How to work with a dashboard"),
    steps: [
      i18n.t("Click a number or a bar to see the records behind it, and a card’s name to open its report."),
      i18n.t("“Make it your own” copies the dashboard. Then add, move, size and remove its cards."),
      i18n.t("The line below the cards says of which moment the numbers are."),
    ],
  },
  {
    screen: "reports",
    label: i18n.t("How to make a report"),
    steps: [
      i18n.t("Choose the records, by what they stand together, and what is counted. The result follows at once."),
      i18n.t("A formula computes with fields, such as quantity*unit_price*(1-discount)."),
      i18n.t("Save the report to find it again, to put it on a dashboard, and to have it sent by mail."),
    ],
  },
  {
    screen: "desk",
    label: i18n.t("How to work off cases"),
    steps: [
      i18n.t("The case that is due first stands at the top. The clock beside it says how long is left."),
      i18n.t("Take it, write your answer, and put in an article where one fits. j and k lead to the next case."),
      i18n.t("While the customer is asked, the time stands still."),
    ],
  },
  {
    screen: "call",
    label: i18n.t("How to take a call"),
    steps: [
      i18n.t("Type the number in any way to see who calls, and what is open with them."),
      i18n.t("Write down what was said and what is to be done next. How long it took is noted by itself."),
      i18n.t("A telephone program opens this page by itself at {address}.", { address: "/app/call?number=…" }),
    ],
  },
  {
    screen: "agenda",
    label: i18n.t("How to plan in the calendar"),
    steps: [
      i18n.t("Click a free time to enter a meeting or a task there."),
      i18n.t("Drag an entry to another time. With the keyboard, choose it and press Alt and an arrow."),
      i18n.t("At the top you choose whose calendar you see, and which dates are in it."),
    ],
  },
  {
    screen: "import",
    label: i18n.t("How to import a file"),
    steps: [
      i18n.t("Drop the file, and say what it holds. Its first line must name the columns."),
      i18n.t("Look at where each column goes, then have all rows checked. Nothing is changed until you import."),
      i18n.t("Correct the cells that are wrong where they stand. An import can be undone for 14 days."),
    ],
  },
  {
    screen: "fleet",
    label: i18n.t("What to do when the line is cut"),
    steps: [
      i18n.t("Go on working. What you save is kept at your branch and sent when the line is back."),
      i18n.t("The mark beside your branch’s name at the top says how many edits wait."),
      i18n.t(
        "Every line on the map leads to who serves a branch. What is red needs somebody, and the list says what to do.",
      ),
    ],
  },
  {
    screen: "users",
    label: i18n.t("How to let somebody in, and out"),
    steps: [
      i18n.t("Invite people with their e-mail address and a role, and send them the link. It works once."),
      i18n.t("Who has lost a telephone or a password gets a new link on their own page."),
      i18n.t("When somebody leaves, close the account there and hand over their customers."),
    ],
  },
  {
    screen: "roles",
    label: i18n.t("How to say who may do what"),
    steps: [
      i18n.t("A role says for each kind of record how far it reaches: own, the team’s, the branch’s or all."),
      i18n.t("Before you save, the page says who gains and who loses what."),
      i18n.t("“Why may somebody see a record?” answers for one person and one record."),
    ],
  },
  {
    screen: "territories",
    label: i18n.t("How to give a branch its customers"),
    steps: [
      i18n.t("Give the site the territories that it is to hold. Its machine fetches them by itself."),
      i18n.t("A territory that you take away is forgotten by the machines of that site, and stays at head office."),
    ],
  },
  {
    screen: "tokens",
    label: i18n.t("How to let a program work here"),
    steps: [
      i18n.t("Make a role that sees only what the program needs, then the program with that role."),
      i18n.t("Copy its token at once: it is shown once. If it is stolen, end it here."),
    ],
  },
  {
    screen: "audit",
    label: i18n.t("How to find out who has seen something"),
    steps: [
      i18n.t("Choose who or what, and from when on. “Who else?” shows everybody who has seen that record."),
      i18n.t("Each node keeps its own record: look at the others too."),
    ],
  },
  {
    screen: "emergencies",
    label: i18n.t("What to do when your role does not reach"),
    steps: [
      i18n.t("Ask for the role that you need and say why. Somebody else approves it here."),
      i18n.t("It ends by itself. All that you do with it is on record."),
    ],
  },
  {
    screen: "privacy",
    label: i18n.t("How to answer somebody who asks what you know"),
    steps: [
      i18n.t("Find the person, choose every entry that is theirs, and take the table."),
      i18n.t("To forget somebody is done at head office. You see first what becomes of each record."),
    ],
  },
  {
    screen: "entities",
    label: i18n.t("How to add a field or a kind of record"),
    steps: [
      i18n.t("Make it at head office. You see what changes before it is saved, and everybody goes on working."),
      i18n.t("Nothing is deleted: what you take out of use keeps its values, and can be brought back."),
      i18n.t("Drag the fields of a page where people look for them, or move them by the arrows."),
    ],
  },
  {
    screen: "rules",
    label: i18n.t("How to make a rule"),
    steps: [
      i18n.t('Say what must hold, as amount > 0 || stage != "Closed Won", and what people are told who break it.'),
      i18n.t("Try it before it is in force: you see which records would not keep it."),
      i18n.t("Branches keep the rule also while their line is cut."),
    ],
  },
  {
    screen: "pipelines",
    label: i18n.t("How to change the steps of a sale"),
    steps: [
      i18n.t("Each step has a chance. It counts for every sale that stands there, unless somebody has said otherwise."),
    ],
  },
];
