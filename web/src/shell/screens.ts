export type Screen =
  | "home"
  | "reviews"
  | "emails"
  | "desk"
  | "call"
  | "agenda"
  | "import"
  | "fleet"
  | "dashboards"
  | "reports"
  | "insights"
  | "list"
  | "record"
  | "new"
  | SettingsScreen;

type SettingsScreen = (typeof settingsScreens)[number];
const settingsScreens = [
  "company",
  "rates",
  "users",
  "roles",
  "territories",
  "tokens",
  "audit",
  "break-glass",
  "privacy",
  "entities",
  "rules",
  "workflows",
  "webhooks",
  "jobs",
  "phone",
  "forms",
  "refusals",
  "pipelines",
] as const;

// screenOf returns the help screen for a path.
export function screenOf(path: string): Screen {
  const [firstSegment, secondSegment] = path
    .replace(/^\/app(?=\/|$)/, "")
    .split("/")
    .filter(Boolean);
  if (!firstSegment) return "home";
  if (firstSegment === "emails" || secondSegment === "email" || secondSegment === "mailboxes") return "emails";
  if (
    firstSegment === "reviews" ||
    firstSegment === "agenda" ||
    firstSegment === "import" ||
    firstSegment === "fleet" ||
    firstSegment === "dashboards" ||
    firstSegment === "reports" ||
    firstSegment === "insights" ||
    firstSegment === "desk" ||
    firstSegment === "call"
  )
    return firstSegment;
  if (firstSegment === "admin" && secondSegment === "series") return "entities";
  if (firstSegment === "admin" && secondSegment === "undo") return "jobs";
  if (firstSegment === "admin") return settingsScreens.find((screen) => screen === secondSegment) ?? "users";
  if (!secondSegment) return "list";
  return secondSegment === "new" ? "new" : "record";
}
