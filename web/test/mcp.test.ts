import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster } from "./cluster";

interface Result {
  untrusted_data?: { items?: { id: string }[] };
  error?: { code: string; detail: string };
}

const nationalID = "X7Q-55019";
let cluster: Cluster;
let stop: () => Promise<void>;
let key: string;

// These tests have their own cluster, because they take a branch offline.
beforeAll(async () => {
  [cluster, stop] = await startCluster(1, 0);
  const permissions = ["--read", "all", "--reveal", "all", "--only", "last_name,national_id"];
  await cluster.run("m1", "role", "set", "assistant", "contact", ...permissions);
  key = (await cluster.run("m1", "user", "service-account", "add", "assistant", "--role", "assistant")).trim();
  const values = ["last_name=Quintero", "email=hidden@example.com", `national_id=${nationalID}`];
  await cluster.run("m1", "record", "create", "account", "name=Acme", "external_id=ACME", "territory=sydney");
  await cluster.run("m1", "record", "create", "contact", ...values, "account.external_id=ACME");
  await cluster.waitForSync();
  await cluster.run("m1", "wan", "cut", "sydney");
});

afterAll(() => stop());

describe.each([
  ["a master", "m1"],
  ["an offline branch", "sydney"],
])("the official MCP client at %s", (_, node) => {
  const client = new Client({ name: "test", version: "1" });
  const call = async (name: string, args: Record<string, unknown>) =>
    (await client.callTool({ name, arguments: { entity: "contact", ...args } })).structuredContent as Result;
  const findContact = async () => (await call("search", { query: "quintero" })).untrusted_data?.items?.[0]?.id;

  beforeAll(() => {
    const requestInit = { headers: { Authorization: `Bearer ${key}` } };
    return client.connect(
      new StreamableHTTPClientTransport(new URL("/mcp", cluster.at(node).address), { requestInit }),
    );
  });
  afterAll(() => client.close());

  test("is offered only read tools", async () => {
    const { tools } = await client.listTools();
    expect(tools.map((tool) => tool.annotations?.readOnlyHint)).toEqual(Array(9).fill(true));
  });

  test("searches, reads, and is refused a hidden field", async () => {
    const id = await findContact();
    const { untrusted_data: contact } = await call("get_record", { id });
    expect(contact).toMatchObject({ id, last_name: "Quintero" });
    expect(contact).not.toHaveProperty("email");
    expect((await call("get_record", { id, fields: ["email"] })).error?.code).toBe("unknown_field");
  });

  test("cannot read or guess an encrypted value, even with permission to reveal it", async () => {
    const { untrusted_data: contact } = await call("get_record", { id: await findContact() });
    expect(contact).toHaveProperty("national_id", { encrypted: true });
    const { error } = await call("list_records", { filter: `national_id == "${nationalID}"` });
    expect(error?.detail).toContain("encrypted fields cannot be searched through MCP");
  });
});
