import { readFileSync } from "node:fs";
import { expect, onTestFinished } from "vitest";
import { signIn, test } from "./browser";
import { startCluster } from "./cluster";

const newsletter = readFileSync("../internal/mail/mailhtml/testdata/newsletter.html", "utf8")
  .replace(/^.*fonts\.example.*$/gm, "")
  .replace(/https:\/\/img\.example\/\w+\.png/g, "data:image/gif;base64,R0lGODlhAQABAAAAACwAAAAAAQABAAACAkQBADs=");

test("an HTML template keeps its design when it is edited", { timeout: 120_000 }, async ({ browser }) => {
  const [cluster, stop] = await startCluster(1, 2);
  onTestFinished(stop);
  await cluster.addUser("mia@example.com", "Mia Chen", "--role", "manager", "--site", "sydney");
  await cluster.run("sydney", "record", "create", "contact", "last_name=Gardener");
  const page = await signIn(browser, cluster.at("sydney"), "mia@example.com");
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  await page.goto("/app/message_template/new");
  await page.getByRole("textbox", { name: "Name" }).fill("Seeds");
  await press("Show HTML");
  await page.getByRole("textbox", { name: "Body" }).fill(newsletter);
  await press("Hide HTML");
  await page.frameLocator("[title=Body]").getByText("Peas & beans").click();
  await page.keyboard.press("End");
  await page.keyboard.type(" For {{ recipient.name }}.");
  await press("Save");
  await page.waitForURL(/message_template\/[\da-f-]{36}/);
  await page.reload();

  await page.getByRole("region", { name: "Preview" }).getByLabel("Contact").first().fill("Gardener");
  await page.getByRole("option", { name: "Gardener" }).first().click();
  const preview = page.frameLocator("iframe[title=Preview]");
  await preview.getByText("are back. For Gardener.").waitFor();
  expect(await preview.getByText("Order").evaluate((a) => getComputedStyle(a).backgroundColor)).toBe(
    "rgb(10, 88, 202)",
  );
  expect(await preview.getByText("Sow now").isVisible()).toBe(false);
  await page.screenshot({ path: process.env.SCREENSHOTS && `${process.env.SCREENSHOTS}/template-design.png` });
  await press("Show HTML");
  const source = page.getByRole("textbox", { name: "Body" });
  expect(await source.inputValue()).toMatch(/^<!DOCTYPE html PUBLIC.*<!--\[if mso\]><v:roundrect/s);

  await source.fill(`<body onload="parent.name='hit'"><script>parent.name='hit'</script>Hostile`);
  await press("Hide HTML");
  await page.frameLocator("[title=Body]").getByText("Hostile").waitFor();
  expect(await page.evaluate(() => window.name)).toBe("");
});
