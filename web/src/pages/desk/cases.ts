import { useQuery } from "@tanstack/react-query";
import { get, page } from "../../api/client";
import type { Api, Item } from "../../api/types";
import { useSession } from "../../api/who";

export type Named = Api["Titled"];

// An Open is a case that is not closed, with what is due of it next.
export interface Open extends Item {
  due?: string; // an instant; undefined: nothing is promised, or it waits for the customer
  owes: "answer" | "solve" | "wait";
}

export const openCases = 'status in ["new", "assigned", "pending"]';
const fields =
  "number,subject,status,priority,account,contact,queue,owner,respond_by,resolve_by,responded_at,paused_at,escalated";

// dueOf tells what a case is owed next: an answer, then the solution. While the customer is asked, nothing.
export function dueOf(item: Item): Open {
  if (!item.responded_at && item.respond_by) return { ...item, due: String(item.respond_by), owes: "answer" };
  if (item.status === "pending") return { ...item, owes: "wait" };
  return {
    ...item,
    due: item.resolve_by ? String(item.resolve_by) : undefined,
    owes: item.responded_at ? "solve" : "answer",
  };
}

const urgency = ["urgent", "high", "normal", "low"];

// byDue is the order in which cases are to be looked at: what is due first, then what is pressing, then the oldest.
export function byDue(a: Open, b: Open): number {
  const waits = Number(a.owes === "wait") - Number(b.owes === "wait");
  const due = (a.due ? Date.parse(a.due) : 9e15) - (b.due ? Date.parse(b.due) : 9e15);
  const press = urgency.indexOf(String(a.priority)) - urgency.indexOf(String(b.priority));
  return waits || due || press || String(a.created_at).localeCompare(String(b.created_at));
}

export const mostCases = 500;

export const useCases = () =>
  useQuery({
    queryKey: ["list", "case", "desk"],
    queryFn: async ({ signal }) => {
      const answer = await page("case", { filter: openCases, fields, expand: "*", limit: mostCases }, signal);
      return { cases: answer.items.map(dueOf).sort(byDue), count: answer.count ?? answer.items.length };
    },
  });

// useMe is the record of who is signed in.
export function useMe(): Item | undefined {
  const { data: session } = useSession();
  const email = session?.actor ?? "";
  const me = useQuery({
    queryKey: ["list", "user", "me", email],
    queryFn: ({ signal }) =>
      page("user", { filter: `email == ${JSON.stringify(email)}`, fields: "name", limit: 1 }, signal),
    enabled: email !== "",
    staleTime: 600_000,
  });
  return me.data?.items[0];
}

// useArticles are those whose words were typed; without any the newest.
export const useArticles = (words: string, on: boolean) =>
  useQuery({
    queryKey: ["list", "article", "insert", words],
    queryFn: async ({ signal }) => {
      if (words) return (await get("search", { q: words, entity: "article", limit: 8 }, signal)).items;
      const answer = await page("article", { filter: 'status == "published"', fields: "title", limit: 8 }, signal);
      return answer.items.map((item): Named => ({ id: item.id, title: String(item.title) }));
    },
    enabled: on,
  });
