export type Screen =
  | "today"
  | "attention"
  | "desk"
  | "call"
  | "agenda"
  | "import"
  | "fleet"
  | "dashboards"
  | "reports"
  | "list"
  | "record"
  | "new"
  | Administered;

type Administered = (typeof administered)[number];
const administered = [
  "users",
  "roles",
  "territories",
  "tokens",
  "audit",
  "emergencies",
  "privacy",
  "entities",
  "rules",
  "pipelines",
] as const;

// screenOf is which screen a path shows.
export function screenOf(path: string): Screen {
  const [entity, id] = path
    .replace(/^\/app(?=\/|$)/, "")
    .split("/")
    .filter(Boolean);
  if (!entity) return "today";
  if (
    entity === "attention" ||
    entity === "agenda" ||
    entity === "import" ||
    entity === "fleet" ||
    entity === "dashboards" ||
    entity === "reports" ||
    entity === "desk" ||
    entity === "call"
  )
    return entity;
  if (entity === "admin" && id === "series") return "entities";
  if (entity === "admin") return administered.find((screen) => screen === id) ?? "users";
  if (!id) return "list";
  return id === "new" ? "new" : "record";
}
