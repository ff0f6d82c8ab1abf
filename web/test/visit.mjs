// Performs one step of the deployment guide in Chromium, with certificate checks on. TestDeploymentGuide in test/e2e
// runs it on another host than the node's: node visit.mjs STEP URL [ARGUMENT].
import { chromium } from "playwright-core";

const password = "amber trellis pond 47";
const [step, url, argument] = process.argv.slice(2);

const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium" });
const page = await browser.newPage({ locale: "en-GB" });
const press = (name) => page.getByRole("button", { name, exact: true }).click();
const signedIn = () => page.waitForURL((location) => location.pathname.startsWith("/app/"));

const steps = {
  async setup() {
    await page.goto(url);
    await page.getByLabel("Full name").fill("Grace Holt");
    await page.getByLabel("Email").fill("grace@example.com");
    await page.getByLabel("New password").fill(password);
    await press("Create account");
    await page.getByLabel("Company name").fill("Harbor Tools");
    await press("Finish setup");
    await page.getByText(/0 of \d+ done/).waitFor();
  },

  async download(file) {
    await page.goto(url);
    const [download] = await Promise.all([page.waitForEvent("download"), page.locator(`a[href$="${file}"]`).click()]);
    await download.saveAs(file);
  },

  async accept() {
    await page.goto(url);
    await page.getByLabel("New password").fill(password);
    await press("Set password");
    await signedIn();
  },

  async createAccount(name) {
    await page.goto(`${url}/signin?next=/app/account/new`);
    await page.locator("[name=email]").fill("ana@example.com");
    await page.locator("[name=password]").fill(password);
    await page.keyboard.press("Enter");
    await signedIn();
    await page.locator("[name=name]").fill(name);
    await page.keyboard.press("Control+Enter");
    await page.getByRole("heading", { name }).waitFor();
  },
};

try {
  await steps[step](argument);
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/deployment-${step}.png` });
} finally {
  await browser.close();
}
