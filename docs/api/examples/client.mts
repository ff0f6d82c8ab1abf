// A typed client that creates an account, lists, searches, runs a report and deletes the account again.
// docs/api/README.md says how to generate tradepost.d.ts. Set TRADEPOST_ADDR and TRADEPOST_TOKEN to run it.
import createClient from "openapi-fetch";
import type { components, paths } from "./tradepost.js";

const crm = createClient<paths>({
  baseUrl: process.env.TRADEPOST_ADDR,
  headers: { Authorization: `Bearer ${process.env.TRADEPOST_TOKEN}` },
});

// ok returns the body of a response, or throws its error.
function ok<T>({ data, error }: { data?: T; error?: components["schemas"]["Problem"] }): T {
  if (data === undefined) throw new Error(`${error?.code}: ${error?.detail}`);
  return data;
}

const body: components["schemas"]["account.create"] = { name: "Quillfeather Instruments", number_of_employees: 120 };
const { record } = ok(await crm.POST("/api/v1/account", { params: { query: { wait: "committed" } }, body }));
if (!record) throw new Error("this token may not read the account that it created");
console.log(`created: ${record.name}`);

const filter = `id == "${record.id}"`;
const page = ok(await crm.GET("/api/v1/account", { params: { query: { filter, sort: "name", limit: 10 } } }));
for (const account of page.items) console.log(`listed: ${account.name}, ${account.number_of_employees} employees`);

const hits = ok(await crm.GET("/api/v1/search", { params: { query: { q: "quillfeather", entity: "account" } } }));
for (const hit of hits.items) console.log(`found: ${hit.title}`);

const query = { entity: "account", measure: "count,sum(number_of_employees)", filter };
const [accounts, employees] = ok(await crm.GET("/api/v1/reports", { params: { query } })).totals;
console.log(`report: ${accounts} account, ${employees} employees`);

const params = { path: { id: record.id }, query: { wait: "committed" } } as const;
console.log(`deleted: ${ok(await crm.DELETE("/api/v1/account/{id}", { params })).saved}`);

// The compiler rejects each of these mistakes. The function is never called.
export async function mistakes() {
  // @ts-expect-error: an account needs a name
  await crm.POST("/api/v1/account", { body: { number_of_employees: 120 } });
  // @ts-expect-error: number_of_employees is a number
  await crm.POST("/api/v1/account", { body: { name: "Acme", number_of_employees: "many" } });
  // @ts-expect-error: a search needs q
  await crm.GET("/api/v1/search", { params: { query: { entity: "account" } } });
  // @ts-expect-error: there is no such entity
  await crm.GET("/api/v1/acount");
  // @ts-expect-error: an account has no such field
  page.items[0]?.nmae;
}
