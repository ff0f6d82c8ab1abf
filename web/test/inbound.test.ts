import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import type { Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { checkState, removeAfterTest } from "./automation";
import { holdRequests, newPageAt, signIn, test } from "./browser";
import { startCluster } from "./cluster";
import { MailCatcher } from "./mail";

const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const heading = (page: Page, name: string) => page.getByRole("heading", { name, level: 1 }).waitFor();

// serve starts a server on loopback for the duration of the test, and returns its port.
async function serve(listener: RequestListener): Promise<number> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

// load opens a page of the app, and waits until it listens for calls.
const load = (page: Page, url: string) =>
  Promise.all([page.waitForResponse(/v1\/changes/), page.waitForResponse(/calls\/dialer/), page.goto(url)]);

test("a call opens the right customer, takes notes and keeps unsaved input", async ({ browser, cluster, open }) => {
  await cluster.addUser("tove@example.com", "Tove Agent", "--role", "sales", "--site", "sydney");
  const admin = await open("m1");
  await admin.goto("/app/admin/phone");
  await click(admin, "New phone line");
  await admin.getByRole("textbox", { name: "Name" }).fill("front-desk");
  await admin.getByRole("combobox", { name: "Site" }).selectOption("sydney");
  await admin.getByRole("combobox", { name: "Agents", exact: true }).fill("Tove");
  await admin.getByRole("option", { name: "Tove Agent" }).click();
  await admin.getByLabel("Dial URL").fill(`http://127.0.0.1:${await serve((_, response) => response.end())}`);
  await checkState(admin, "phone-line-dialog");
  await click(admin, "Save");
  const secret = await admin.getByLabel("Signing secret").inputValue();
  removeAfterTest(cluster, "phone-lines/front-desk");
  await admin.reload();
  await admin.getByText("/phone/front-desk").waitFor();
  await checkState(admin, "phone-lines");

  const [account, contact, optedOut] = [crypto.randomUUID(), crypto.randomUUID(), crypto.randomUUID()];
  await cluster.send("sydney", "POST", "account", { id: account, name: "Bilby Bakeries" });
  for (const fields of [
    { id: contact, last_name: "Ringwood", phone: "02 5550 7731" },
    { id: optedOut, last_name: "Quietman", phone: "02 5550 7732", do_not_call: true },
    { last_name: "Shareman", phone: "02 5550 7732" },
  ])
    await cluster.send("sydney", "POST", "contact", { account, ...fields });
  await cluster.waitForSync();
  const report = async (event: object) => {
    const init = { method: "POST", headers: { Authorization: `Bearer ${secret}` }, body: JSON.stringify(event) };
    expect((await fetch(`${cluster.at("sydney").address}/phone/front-desk`, init)).status).toBe(200);
  };
  const page = await signIn(browser, cluster.at("sydney"), "tove@example.com");
  await page.goto("about:blank");
  await load(page, "/app/");
  await report({ call_id: "1", status: "ringing", number: "+61255507731" });
  await heading(page, "Ringwood");
  await page.getByText("Bilby Bakeries").first().waitFor();
  await page.getByLabel("Notes").fill("Needs more flour");
  await report({ call_id: "2", status: "ringing" });
  const offer = page.getByRole("link", { name: "Open this call in a new tab" });
  await offer.waitFor();
  await cluster.create("sydney", "lead", { last_name: "Waitman", phone: "02 5550 7739" });
  await report({ call_id: "waiting", status: "ringing", number: "+61255507739" });
  const named = page.getByRole("alert").filter({ hasText: "Waitman" });
  await named.getByRole("button").click();
  await named.waitFor({ state: "detached" });
  await report({ call_id: "1", status: "completed", duration_seconds: 95 });
  await page.getByText("Call ended (1:35)").waitFor();
  await checkState(page, "call-pop");
  await click(page, "Save notes");
  await page.getByText("Notes saved").waitFor();
  expect(await cluster.list("sydney", "activity", `contact == "${contact}"`)).toMatchObject([
    { body: "Needs more flour", result: "reached" },
  ]);
  const [tab] = await Promise.all([page.context().waitForEvent("page"), offer.click()]);
  await heading(tab, "Number withheld");
  await tab.getByLabel("Notes").waitFor();
  await tab.close();

  // A change of the agent's user record ends their event stream. The next call rings before it has reconnected.
  const reconnect = await holdRequests(page, /v1\/changes/);
  const [agent] = await cluster.list("m1", "user", 'email == "tove@example.com"');
  await Promise.all([
    page.waitForRequest(/v1\/changes/),
    cluster.run("m1", "user", "edit", String(agent?.email), "--team", "phones"),
  ]);
  await report({ call_id: "3", status: "ringing", number: "0255507732" });
  reconnect();
  await heading(page, "Select the caller");
  await click(page, "Shareman");
  await page.getByLabel("Notes").fill("Shares a desk");
  await click(page, "Save notes");
  await page.getByText("Notes saved").waitFor();
  expect(await cluster.list("sydney", "activity", `body == "Shares a desk"`)).toMatchObject([
    { contact: { title: "Shareman" }, account: { id: account } },
  ]);

  const dial = async (id: string) => {
    await load(page, `/app/contact/${id}`);
    await page.locator("a[href^='tel:']").first().click();
    await click(page, "Start call");
  };
  await dial(optedOut);
  await page.getByText("has asked not to be called").waitFor();
  await checkState(page, "call-refused");
  await dial(contact);
  await page.getByText("Ringing", { exact: true }).waitFor();
});

test("a form on another site creates a lead, in a frame and as plain HTML", async ({ browser, cluster, open }) => {
  const admin = await open("m2");
  await admin.goto("/app/admin/forms");
  await click(admin, "New web form");
  for (const [name, value] of Object.entries({
    Title: "Get a quote",
    "Name in the URL": "quote",
    "Consent purpose": "offers",
    "Consent text": "Send me offers.",
  }))
    await admin.getByRole("textbox", { name }).fill(value);
  await checkState(admin, "web-form-dialog");
  await click(admin, "Save");
  await admin.getByRole("region", { name: "Get a quote" }).getByRole("button", { name: "Embed" }).click();
  const pages: Record<string, string> = {
    "/frame": await admin.getByLabel("Embed code").inputValue(),
    "/plain": await admin.getByLabel("HTML").inputValue(),
  };
  await checkState(admin, "web-form-embed");
  const site = `http://localhost:${await serve((request, response) => response.setHeader("Content-Type", "text/html").end(pages[request.url ?? ""] ?? "<h1>Thanks</h1>"))}`;

  const visitor = await newPageAt(browser, cluster.at("m2"));
  await visitor.goto(`${site}/frame`);
  const frame = visitor.frameLocator("iframe");
  await frame.getByLabel("Last name").fill("Framewell");
  await frame.getByLabel("Email").fill("framewell@example.com");
  await frame.getByLabel("Send me offers.").check();
  await frame.getByRole("button", { name: "Send" }).click();
  await frame.getByText("Thank you.").waitFor();
  expect(await cluster.list("m2", "lead", `last_name == "Framewell" && consents == null`)).toHaveLength(1);
  const { text } = await new MailCatcher(cluster).waitFor("framewell@example.com", "Confirm your consent");
  await visitor.goto(new URL(/\/forms\/confirm\/[\w-]+/.exec(text)?.[0] ?? "", admin.url()).href);
  await checkState(visitor, "web-form-consent");
  await click(visitor, "Confirm your consent");
  await visitor.getByText("You have confirmed your consent.").waitFor();
  expect(await cluster.list("m2", "lead", `last_name == "Framewell"`)).toMatchObject([{ consents: "offers:email" }]);

  await admin.reload();
  await click(admin, "Actions for Get a quote");
  await admin.getByRole("menuitem", { name: "Edit" }).click();
  await admin.getByLabel("Redirect URL").fill(`${site.replace("localhost", "127.0.0.1")}/thanks`);
  await click(admin, "Save");
  await admin.getByRole("dialog").waitFor({ state: "detached" });
  await visitor.goto(`${site}/plain`);
  await visitor.locator("form").evaluate((form) => form.setAttribute("novalidate", ""));
  await click(visitor, "Send");
  await visitor.getByText("This field is required.").waitFor();
  await checkState(visitor, "web-form-invalid");
  await visitor.getByLabel("Email").fill("plainfield@example.com");
  await click(visitor, "Send");
  await heading(visitor, "Thanks");
  expect(await cluster.list("m2", "lead", `email == "plainfield@example.com" && consents == null`)).toHaveLength(1);

  await admin.goto("/app/admin/refusals");
  await admin.getByText("missing or invalid: email").waitFor();
  await checkState(admin, "refusals");
});

test("the demo simulates a call and has two forms", async ({ browser }) => {
  const [cluster, stop] = await startCluster(1, 6);
  onTestFinished(stop);
  const page = await newPageAt(browser, cluster.at("sydney"));
  await load(page, cluster.signInLinks[0] ?? "");
  for (const [name = "", result = ""] of [
    ["Incoming call", "Call in progress"],
    ["Hang up", "Call ended"],
    ["Missed call", "is in your tasks"],
  ]) {
    await click(page, "Demo: calls and web forms");
    await page.getByRole("menuitem", { name }).click();
    await page.getByText(result).waitFor();
  }
  await checkState(page, "call-demo");
  for (const node of ["sydney", "m3"])
    for (const form of ["contact", "support"]) {
      const body = new URLSearchParams({
        last_name: node,
        email: `${node}@example.com`,
        subject: "Hi",
        description: "Hello",
      });
      expect((await fetch(`${cluster.at(node).address}/forms/${form}`, { method: "POST", body })).status).toBe(200);
    }
});
