// `npm run bench:record` records the requests that the working-day benchmark replays. See bench/README.md.
import { writeFile } from "node:fs/promises";
import type { Page } from "playwright-core";
import { onTestFinished } from "vitest";
import { signIn, test } from "../test/browser";
import { buildBinary, type Cluster, startCluster } from "../test/cluster";
import { Recorder, type Step } from "./recorder";

// Values maps the name of a placeholder to its value in the recording.
type Values = Record<string, string>;
type Actions = Record<string, () => Promise<unknown>>;

const changedEntities = ["account", "activity", "opportunity", "stage_change", "case", "invoice", "payment"];
const texts = { word: "Possum", surname: "Quibell", account_sort: "-fax", invoice_sort: "-freight", number: "7351" };

function actionsByRole(page: Page, p: Values): Record<string, Actions> {
  const go = (path: string, search?: Values) => () =>
    page.evaluate((url) => history.pushState({}, "", url), `/app/${path}?${new URLSearchParams(search)}`);
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const dialog = page.getByRole("dialog");
  const submit = async (name: string) => {
    await press(name);
    await dialog.waitFor({ state: "detached" });
  };
  const pick = async (name: string, text: string) => {
    const search = page.waitForResponse(/v1\/search/); // a recent record is offered before it
    await dialog.getByRole("combobox", { name }).fill(text);
    await search;
    await page.getByRole("option", { name: new RegExp(`^(?!Create).*${text}`) }).click();
  };
  return {
    sales: {
      "sort accounts": go("account", { sort: texts.account_sort }),
      "find an account": go("account", { q: texts.word }),
      "open an account": go(`account/${p.account}`),
      "open a contact": go(`contact/${p.contact}`),
      "list opportunities": go("opportunity"),
      "open Home": go(""),
      "log a call": async () => {
        await press("Log call");
        await pick("Contact", texts.surname);
        await dialog.getByLabel("Notes").fill("Wants a price for pallets");
        await submit("Save");
      },
      "create an opportunity": async () => {
        await press("New opportunity");
        await dialog.getByRole("textbox", { name: "Name" }).fill("Pallets");
        await pick("Account", texts.word);
        await dialog.getByRole("textbox", { name: "Amount", exact: true }).fill(texts.number);
        await submit("Save");
        await page.getByRole("heading", { level: 1, name: "Pallets" }).waitFor();
      },
    },
    service: {
      "list cases": go("case"),
      "open a contact": go(`contact/${p.contact}`),
      "open Home": go(""),
      "open a case": go("desk", { case: `${p.case}` }),
      "add a note": async () => {
        await page.getByRole("radiogroup", { name: "Message type" }).getByText("Internal note").click();
        await page.getByLabel("Your note").fill("A replacement is on its way");
        await press("Add note");
      },
    },
    billing: {
      "sort invoices": go("invoice", { sort: texts.invoice_sort }),
      "open an account": go(`account/${p.account}`),
      "open Home": go(""),
      "open an invoice": go(`invoice/${p.invoice}`),
      "record a payment": async () => {
        await press("Record payment…");
        await dialog.getByRole("textbox", { name: /^Amount/ }).fill("0.01"); // the invoice stays open
        await submit("Save payment");
      },
    },
  };
}

async function createCustomer(cluster: Cluster): Promise<Values> {
  const create = (entity: string, fields: object) => cluster.create("sydney", entity, fields);
  const account = await create("account", { name: `${texts.word} Freight`, territory: "sydney", currency: "AUD" });
  const contact = await create("contact", { first_name: "Noor", last_name: texts.surname, account });
  const invoice = await create("invoice", { account, currency: "AUD", invoice_date: "2020-01-01" });
  const price = { amount: "60", currency: "AUD" };
  await create("invoice_line", { invoice, description: "Cable", quantity: "2", unit_price: price });
  await cluster.run("sydney", "record", "update", "invoice", invoice, "status=issued");
  return { account, contact, invoice, case: await create("case", { subject: "A hinge squeaks", account, contact }) };
}

// parameterize replaces values with <name>, the IDs that the step creates with <new0> and so on, and dates with
// their distance from today, such as <day-30>.
function parameterize(step: Step, parameters: Values): Step {
  const writes = step.requests.filter((request) => !request.startsWith("GET")).join();
  const ids = new Set(writes.match(/[0-9a-f-]{36}/g)?.filter((id) => !Object.values(parameters).includes(id)));
  const created = Object.fromEntries([...ids].map((id, i) => [`new${i}`, id]));
  let text = JSON.stringify(step);
  for (const [name, value] of Object.entries({ ...created, ...parameters, ...texts }))
    text = text.replaceAll(value, `<${name}>`);
  const daysFromToday = (date: string) => Math.ceil((Date.parse(date) - Date.now()) / 86_400_000);
  return JSON.parse(text.replace(/20\d\d-\d\d-\d\d/g, (date) => `<day${daysFromToday(date)}>`));
}

test("record a working day", async ({ browser }) => {
  await buildBinary();
  const [cluster, stop] = await startCluster(1, 6);
  onTestFinished(stop);
  const customer = await createCustomer(cluster);
  const script: Record<string, Step[]> = {};
  for (const role of ["sales", "service", "billing"]) {
    const email = `${role}@example.com`;
    await cluster.addUser(email, role, "--role", role, "--site", "sydney");
    const [user] = await cluster.list("sydney", "user", `email == "${email}"`);
    const page = await signIn(browser, cluster.at("sydney"), email, { timeZone: "UTC" });
    const recorder = new Recorder(page, changedEntities);
    await recorder.start();
    await recorder.warmUp(() =>
      page.evaluate((id) => history.pushState({}, "", `/app/account/${id}`), customer.account),
    );
    const steps: Step[] = [];
    for (const [name, action] of Object.entries(actionsByRole(page, customer)[role] ?? {}))
      steps.push(parameterize(await recorder.record(name, action), { ...customer, user: `${user?.id}` }));
    script[role] = steps;
    await page.context().close();
  }
  await writeFile(new URL("../../bench/workday.json", import.meta.url), `${JSON.stringify(script, null, 1)}\n`);
});
