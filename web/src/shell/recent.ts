// A Visit is a recently viewed record.
interface Visit {
  entity: string;
  id: string;
  title: string;
}

const maxVisits = 12;
const storageKey = (actor: string) => `tradepost.recent.${actor}`;

// recentVisits returns the records that a user has viewed in this browser, most recent first.
export function recentVisits(actor: string): Visit[] {
  try {
    return JSON.parse(localStorage.getItem(storageKey(actor)) ?? "[]");
  } catch {
    return [];
  }
}

export function recordVisit(actor: string, v: Visit) {
  const others = recentVisits(actor).filter((o) => o.entity !== v.entity || o.id !== v.id);
  localStorage.setItem(storageKey(actor), JSON.stringify([v, ...others].slice(0, maxVisits)));
}

// clearVisits deletes a user's history so that the next user of this browser cannot see it.
export const clearVisits = (actor: string) => localStorage.removeItem(storageKey(actor));
