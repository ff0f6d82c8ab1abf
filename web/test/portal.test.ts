import { expect } from "vitest";
import { barriers, test, visit } from "./browser";
import type { Cluster } from "./cluster";

// made makes a record at a branch and returns its id.
async function made(cluster: Cluster, entity: string, ...fields: string[]): Promise<string> {
  return JSON.parse(await cluster.run("sydney", "record", "create", entity, ...fields, "-o", "json")).record.id;
}

test("a customer follows an order, asks for help, and is answered", async ({ cluster, browser, open }) => {
  const account = await made(cluster, "account", "name=Wren Books", "territory=sydney");
  const eva = await made(
    cluster,
    "contact",
    "first_name=Eva",
    "last_name=Wren",
    "email=eva@wren.example",
    `account=${account}`,
  );
  const order = await made(
    cluster,
    "order",
    `account=${account}`,
    "order_date=2026-11-20",
    "status=open",
    "description=pays late",
  );
  await made(cluster, "order_line", `order=${order}`, "quantity=2", "unit_price=12.50", "description=Blue ink");
  await made(cluster, "shipment", `order=${order}`, "carrier=Swift", "tracking_number=SW-4711");
  await made(cluster, "invoice", `account=${account}`, "invoice_date=2026-11-21", "status=issued", "total=25.00");
  const other = await made(cluster, "account", "name=Crow Books", "territory=sydney");
  const foreign = await made(cluster, "order", `account=${other}`, "order_date=2026-11-20", "status=open");

  const clerk = await open("sydney");
  await clerk.goto(`/app/contact/${eva}`);
  await clerk.getByRole("button", { name: "Invite to the portal" }).click();
  const link = await clerk.getByLabel("Link for the customer").inputValue();

  const page = await visit(browser, cluster.at("sydney"), { phone: true });
  await page.goto(link);
  await page.getByRole("heading", { level: 1 }).waitFor();
  expect.soft(await barriers(page)).toEqual([]);
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.locator("a.row").click();
  await page.getByText("SW-4711").waitFor();
  await page.getByText("Blue ink").waitFor();
  expect.soft(await barriers(page)).toEqual([]);
  expect(await page.getByText("pays late").count()).toBe(0);
  await page.getByRole("link", { name: "Invoices" }).click();
  await page.locator("a.row").click();
  await page.getByText("Left to pay").waitFor();
  expect.soft(await barriers(page)).toEqual([]);

  await page.getByRole("link", { name: "Help" }).click();
  await page.getByRole("button", { name: "Ask a question" }).click();
  await page.getByLabel("What is it about?").fill("The ink is green");
  await page.getByLabel("Your question").fill("I wanted blue. <b>Really</b> 🙂");
  expect.soft(await barriers(page)).toEqual([]);
  await page.getByRole("button", { name: "Send" }).click();
  await page.waitForURL(/help\/[0-9a-f-]{36}$/);

  await clerk.goto(`/app/case/${page.url().split("/").pop()}`);
  await clerk.getByLabel("Answer to the customer").fill("We send you the blue one today.");
  await clerk.getByRole("button", { name: "Send to the customer" }).click();
  await page.getByText("We send you the blue one today.").waitFor(); // by itself
  await page.getByLabel("Your answer").fill("Two bottles, please.");
  await page.getByRole("button", { name: "Send" }).click();

  await clerk.goto(`/app/desk?case=${page.url().split("/").pop()}`);
  await clerk.getByRole("list", { name: "What was said" }).getByText("Two bottles, please.").waitFor();
  await clerk.getByLabel("Your answer").fill("Both are on their way.");
  await clerk.getByRole("button", { name: "Answer", exact: true }).click();
  await page.getByText("Both are on their way.").waitFor();
  await page.getByRole("radio", { name: "5 stars" }).check({ force: true });
  await page.getByRole("button", { name: "Send" }).last().click();
  await page.getByText("you gave 5 of 5 stars").waitFor();
  expect.soft(await barriers(page)).toEqual([]);
  expect(
    await cluster.run("sydney", "record", "list", "feedback", "--filter", `contact=="${eva}"`, "-o", "json"),
  ).toContain('"score": 5');

  await page.goto(new URL(`/portal/orders/${foreign}`, link).href);
  await page.getByText("There is nothing here with this address.").waitFor();
  await page.goto(new URL("/portal/details", link).href);
  await page.getByLabel("Telephone").fill("+61 2 5550 0199");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("Saved.").waitFor();
  expect.soft(await barriers(page)).toEqual([]);

  // Who seems to be out is out, and leaves nothing to who sits down next.
  await page.goto(new URL("/portal/help/new", link).href);
  await page.getByLabel("Your question").fill("Between us");
  await page.route("**/session", (route) => route.abort(), { times: 1 });
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByRole("alert").getByText("(unreachable)").waitFor();
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByLabel("E-mail address").waitFor();
  expect(await page.evaluate(() => JSON.stringify(sessionStorage))).not.toContain("Between us");
  await page.context().close();
});
