// Edits an account and reads those changes from the change feed. Set TRADEPOST_TOKEN, and TRADEPOST_ADDR to a master.
import { Client } from "@tradepost/client";

const { TRADEPOST_ADDR: baseUrl = "", TRADEPOST_TOKEN: token = "" } = process.env;
const crm = new Client({ baseUrl, token });
const accounts = crm.records("account");

const { next: cursor } = await crm.events({ after: "now" });

const id = crypto.randomUUID();
await accounts.create({ id, name: "Juniper Labs" });
await accounts.update(id, { rating: "hot" });
await accounts.delete(id);

for await (const page of crm.followEvents({ after: cursor, entities: ["account"], limit: 2 })) {
  const events = page.items.filter((event) => event.record === id);
  for (const event of events) console.log(event.entity, event.type, ...(event.fields ?? []));
  // An integration saves page.next here, and passes it as after when it restarts.
  if (events.some((event) => event.type === "deleted")) break;
}
