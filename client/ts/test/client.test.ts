import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { Client, type ClientOptions, verifyWebhook } from "../src/index.js";
import { run, startCluster } from "./cluster.js";

const { master, branch, tokenFile, cli, stop } = await startCluster();
const branchToken = (await readFile(tokenFile("sydney"), "utf8")).trim();
let apiKey: string;

type Fault = (request: Request) => Promise<Response> | undefined;

// Nothing listens on this port.
const refuseConnection = () => fetch("http://127.0.0.1:2");

async function loseResponse(request: Request): Promise<Response> {
  await (await fetch(request)).text();
  throw new TypeError("fetch failed");
}

const originOf = (request: Request) => new URL(request.url).origin;
const branchDown: Fault = (request) => (originOf(request) === branch ? refuseConnection() : undefined);

/** Returns a client of the branch, and a network that logs its requests and can inject a fault. */
function connect(options: Partial<ClientOptions> = {}) {
  const network: { requests: Request[]; fault?: Fault } = { requests: [] };
  const send = (request: Request) => {
    network.requests.push(request);
    return network.fault?.(request) ?? fetch(request);
  };
  const crm = new Client({ baseUrl: branch, token: apiKey, fetch: send, ...options });
  return { crm, accounts: crm.records("account"), network };
}

async function countNamed(name: string): Promise<number> {
  return (await connect().accounts.page({ filter: `name == "${name}"` })).items.length;
}

describe("Client", { timeout: 240_000 }, () => {
  after(stop);
  before(async () => {
    apiKey = await cli("user", "service-account", "add", "shop", "--role", "admin");
    await connect({ token: branchToken }).accounts.page({ consistency: "leader" }); // the branch now has the key
  });

  test("verifies the webhook request for an edit at the branch", async (t) => {
    const receiver = createServer().listen(0, "127.0.0.1");
    t.after(() => receiver.close());
    await once(receiver, "listening");
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    const added = await cli(
      "channel",
      "webhook",
      "set",
      "leads",
      "--url",
      url,
      "--events",
      "lead.created",
      "-o",
      "json",
    );
    const { secret } = JSON.parse(added).item;
    const received = once(receiver, "request");
    await connect().crm.records("lead").create({ last_name: "Costa" });
    const [request, response] = await received;
    const body = await text(request);
    response.setHeader("Connection", "close").end();
    assert.equal(verifyWebhook(body, request.headers, secret).type, "lead.created");
    assert.throws(() => verifyWebhook(body.replace("lead", "case"), request.headers, secret), /signature/);
  });

  test("the examples compile with a node's types, and run", async () => {
    const response = await fetch(`${master}/openapi.json`, { headers: { Authorization: `Bearer ${apiKey}` } });
    // The examples use only the schemas, and the paths would take most of the time.
    await writeFile("dist/openapi.json", JSON.stringify({ ...((await response.json()) as object), paths: {} }));
    await run("openapi-typescript", ["dist/openapi.json", "--output", "examples/tradepost.d.ts"]);
    await run("tsc", ["--project", "examples"]);
    const output = async (name: string, url: string) =>
      (await run("node", [`dist/examples/${name}.js`], { TRADEPOST_ADDR: url, TRADEPOST_TOKEN: apiKey })).split("\n");
    assert.deepEqual(await output("records", branch), [
      "listed: Alder Freight, 5000 employees",
      "listed: Birch Optics, 5000 employees",
      "listed: Cedar Mills, 5000 employees",
      "found: Birch Optics",
      "refused: invalid",
      "deleted: committed",
    ]);
    assert.deepEqual(await output("events", master), ["account created", "account updated rating", "account deleted"]);
  });

  test("an ID cannot select another route", async () => {
    for (const id of ["", ".", "..", "../user"]) await assert.rejects(connect().accounts.get(id), { code: "invalid" });
  });

  test("a write whose response is lost takes effect once", async () => {
    const { accounts, network } = connect();
    network.fault = (request) => (network.requests.length <= 2 ? loseResponse(request) : undefined);
    await accounts.create({ name: "Lost Twice" });
    assert.equal(await countNamed("Lost Twice"), 1);
  });

  test("a write with an unknown outcome does not go to another node", async () => {
    const { accounts, network } = connect({ failover: {} });
    await accounts.page();
    network.fault = (request) => {
      network.fault = branchDown;
      return loseResponse(request);
    };
    await assert.rejects(accounts.create({ name: "Unknown" }), { code: "outcome_unknown", url: branch });
    assert.deepEqual(new Set(network.requests.map(originOf)), new Set([branch]));
  });

  test("a write with the caller's key takes effect once and does not fail over", async () => {
    const { accounts, network } = connect({ failover: {} });
    await accounts.page();
    const create = () => accounts.create({ name: "Keyed" }, { idempotencyKey: 'order "7", line 1' });
    await create();
    await create();
    assert.equal(await countNamed("Keyed"), 1);
    network.fault = branchDown;
    await assert.rejects(create(), { code: "unavailable" });
  });

  test("a write fails over if the connection is refused, and keeps the site's territory", async () => {
    const switches: string[] = [];
    const { accounts, network } = connect({ failover: { onSwitch: (url) => switches.push(url) } });
    await accounts.page();
    network.fault = branchDown;
    const { saved, record } = await accounts.create({ name: "Moved" });
    assert.deepEqual([saved, record?.territory, switches.length], ["committed", "sydney", 1]);
  });

  test("the client reads its own pending write after it switches nodes", async () => {
    const { accounts, network } = connect({ failover: {} });
    const id = crypto.randomUUID();
    assert.equal((await accounts.create({ id, name: "Pending" })).saved, "local");
    network.fault = (request) => (request.url.includes("/discovery") ? undefined : branchDown(request));
    assert.equal((await accounts.get(id)).name, "Pending");
  });

  test("a token that is valid at one node is not sent to others", async () => {
    const { accounts, network } = connect({ token: branchToken, failover: { waitMs: 0 } });
    await accounts.page();
    network.fault = branchDown;
    await assert.rejects(accounts.page(), { code: "unavailable" });
    assert.deepEqual(new Set(network.requests.map(originOf)), new Set([branch]));
  });

  test("a token is not sent unencrypted to another machine", async () => {
    const { accounts, network } = connect({ failover: { waitMs: 0 } });
    network.fault = async (request) => {
      network.fault = refuseConnection;
      return new Response((await (await fetch(request)).text()).replaceAll("127.0.0.1", "127.0.0.1.example"));
    };
    await assert.rejects(accounts.page(), { code: "unavailable" });
    assert.deepEqual(new Set(network.requests.map(originOf)), new Set([branch]));
  });

  test("the change feed resumes after a lost response, and ends on abort", async () => {
    const { crm, network } = connect({ baseUrl: master });
    const controller = new AbortController();
    const feed = crm.followEvents({ after: "now", entities: ["contact"], signal: controller.signal });
    assert.deepEqual((await feed.next()).value.items, []);
    const { record } = await connect({ baseUrl: master }).crm.records("contact").create({ last_name: "Okafor" });
    network.fault = (request) => (network.requests.length === 2 ? loseResponse(request) : undefined);
    assert.equal((await feed.next()).value.items[0]?.record, record?.id);
    assert.deepEqual(network.requests.map(originOf), [master, master, master]);
    const waiting = feed.next();
    controller.abort();
    await assert.rejects(waiting, { name: "AbortError" });
  });

  test("the change feed fails over to another master, and not to a nearer branch", async () => {
    const { crm, network } = connect({ baseUrl: master, failover: { site: "sydney" } });
    const feed = crm.followEvents({ after: "now", entities: ["contact"] });
    await feed.next();
    assert.deepEqual(new Set(network.requests.map(originOf)), new Set([master]));
    network.fault = (request) => (originOf(request) === master ? refuseConnection() : undefined);
    const { record } = await connect({ baseUrl: master }).crm.records("contact").create({ last_name: "Adeyemi" });
    assert.equal((await feed.next()).value.items[0]?.record, record?.id);
    assert.ok(!network.requests.map(originOf).includes(branch));
  });

  test("a long poll ends at the client's time limit", async () => {
    const { crm } = connect({ baseUrl: master, timeoutMs: 50 });
    await assert.rejects(crm.events({ after: "now", entities: ["lead"], waitMs: 20_000 }), { code: "unavailable" });
  });

  test("the change feed fails at a branch", async () => {
    await assert.rejects(connect().crm.followEvents().next(), { code: "not_found" });
  });

  // This test is last, because the branch stays drained.
  test("running and new clients leave a drained branch", async () => {
    const running = connect({ failover: {} });
    await running.accounts.page();
    const { data } = await running.crm.api.GET("/api/v1/discovery");
    await cli("node", "drain", `${data?.node}`);
    assert.equal((await running.accounts.create({ name: "Running" })).saved, "committed");
    assert.equal((await connect({ failover: {} }).accounts.create({ name: "New" })).saved, "committed");
  });
});
