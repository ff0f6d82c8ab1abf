// Creates, updates, lists, searches and deletes accounts. Set TRADEPOST_ADDR and TRADEPOST_TOKEN to run it.
// docs/api/sdks.md explains how to generate tradepost.d.ts.
import { Client, TradepostError } from "@tradepost/client";
import type { components } from "./tradepost.js";

const { TRADEPOST_ADDR: baseUrl = "", TRADEPOST_TOKEN: token = "" } = process.env;
const crm = new Client<components["schemas"]>({ baseUrl, token, failover: {} });
const accounts = crm.records("account");

const ids: string[] = [];
for (const name of ["Cedar Mills", "Alder Freight", "Birch Optics"]) {
  const { record } = await accounts.create({ name });
  if (!record) throw new Error("this token may not read the account that it created");
  await accounts.update(record.id, { number_of_employees: 5000 }, { etag: record.etag });
  ids.push(record.id);
}

for await (const account of accounts.list({ filter: "number_of_employees >= 1000", sort: "name", limit: 2 })) {
  console.log(`listed: ${account.name}, ${account.number_of_employees} employees`);
}

const { data, error } = await crm.api.GET("/api/v1/search", { params: { query: { q: "birch" } } });
if (error) throw new Error(error.detail);
for (const hit of data.items) console.log(`found: ${hit.title}`);

try {
  await accounts.create({ name: "Elm Bakery", email: "not an address" });
} catch (error) {
  if (!(error instanceof TradepostError)) throw error;
  console.log(`refused: ${error.code}`);
}

const ops = ids.map((record) => ({ op: "delete", entity: "account", record }));
console.log(`deleted: ${(await crm.mutate({ ops }, { waitMs: 30_000 })).saved}`);

// The compiler rejects each of these mistakes. The function is never called.
export async function mistakes(id: string) {
  // @ts-expect-error: there is no such entity
  crm.records("acount");
  // @ts-expect-error: an account needs a name
  await accounts.create({ number_of_employees: 120 });
  // @ts-expect-error: number_of_employees is a number
  await accounts.update(id, { number_of_employees: "many" });
  // @ts-expect-error: an account has no such field
  (await accounts.get(id)).nmae;
  // @ts-expect-error: a search needs q
  await crm.api.GET("/api/v1/search", { params: { query: { entity: "account" } } });
}
