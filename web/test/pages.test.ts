import type { Page, Request } from "playwright-core";
import { expect } from "vitest";
import { barriers, type Look, test } from "./browser";
import type { Cluster } from "./cluster";

// The main pages, by the name that their pictures get.
const pages = {
  home: "/app/",
  list: "/app/account",
  board: "/app/opportunity?board=stage",
  new: "/app/contact/new",
  attention: "/app/attention",
  fleet: "/app/fleet",
  desk: "/app/desk",
  call: "/app/call",
  quote: "/app/quote/new",
  agenda: "/app/agenda?view=month",
  week: "/app/agenda?view=week",
  import: "/app/import",
  map: "/app/account?board=billing_address",
  dashboard: "/app/dashboards",
  reports: "/app/reports",
  report: "/app/reports/new",
  administration: "/app/admin",
  users: "/app/admin/users",
  roles: "/app/admin/roles",
  role: "/app/admin/roles/sales",
  territories: "/app/admin/territories",
  tokens: "/app/admin/tokens",
  audit: "/app/admin/audit",
  emergencies: "/app/admin/emergencies",
  privacy: "/app/admin/privacy",
  entities: "/app/admin/entities",
  entity: "/app/admin/entities/account",
  rules: "/app/admin/rules",
  pipelines: "/app/admin/pipelines",
  series: "/app/admin/series",
  signin: "/signin",
  account: "/signin/account",
  portal: "/portal/",
};

// What stands how close together on these follows from the hour, or from what other tests do meanwhile.
// It is measured when pictures are taken, for which this test runs alone.
const moving = /^(home|list|board|map|attention|fleet|desk|agenda|week|dashboard|saved|audit|record|order|case)$/;

const pictures = process.env.SCREENSHOTS; // a directory: all looks are taken and kept there
const looks: Look[] = pictures
  ? [{}, { dark: true }, { phone: true }, { phone: true, dark: true }]
  : [{}, { phone: true, dark: true }];

test.for(looks)("every page can be used by everybody: %o", { timeout: 400_000 }, async (look, { cluster, open }) => {
  const records = {
    record: `/app/account/${await first(cluster, "account")}`,
    order: `/app/order/${await first(cluster, "order")}`,
    paper: `/app/order/${await first(cluster, "order")}/paper`,
    user: `/app/admin/users/${await first(cluster, "user")}`,
    case: `/app/case/${await first(cluster, "case")}`,
    saved: `/app/dashboards/${await first(cluster, "dashboard")}`,
  };
  const page = await open("sydney", look);
  const all = Object.entries({ ...pages, ...records });
  const loaded = loading(page);
  let violations = 0;
  for (const [name, path] of all) {
    await page.goto(path);
    await page.getByRole("heading", { level: 1 }).waitFor();
    await loaded();
    const found = await barriers(page, Boolean(pictures) || !moving.test(name));
    violations += found.length;
    expect.soft(found, name).toEqual([]);
    // A phone is narrower than a desktop at 200 % zoom.
    const beyond = await page.evaluate(() => document.documentElement.scrollWidth - window.innerWidth);
    expect.soft(beyond, `${name}: pixels beyond the right edge`).toBeLessThanOrEqual(0);
    const file = [name, look.phone ? "phone" : "desktop", look.dark ? "dark" : "light"].join("-");
    if (pictures) await page.screenshot({ path: `${pictures}/${file}.png` });
  }
  console.log(`axe ${JSON.stringify(look)}: ${all.length} pages, ${violations} violations`);
});

// loading returns how to wait until the page has all that it has asked for: an empty page has no barriers.
function loading(page: Page): () => Promise<void> {
  const open = new Set<Request>();
  let last = 0;
  const ended = (r: Request) => {
    if (open.delete(r)) last = Date.now();
  };
  page.on("request", (r) => r.resourceType() === "eventsource" || open.add(r));
  page.on("requestfinished", ended).on("requestfailed", ended);
  page.on("domcontentloaded", () => open.clear()); // of those of the page before nothing may be told
  const quiet = async () => {
    await page.evaluate(() => new Promise((idle) => requestIdleCallback(idle, { timeout: 1000 })));
    const waiting = await page.locator(".mantine-Skeleton-root:visible").count();
    return waiting + open.size === 0 && Date.now() - last > 350;
  };
  return () => expect.poll(quiet, { timeout: 60_000 }).toBe(true);
}

// first is the id of the oldest record that the branch holds: none that another test makes.
async function first(cluster: Cluster, entity: string): Promise<string> {
  return JSON.parse(
    await cluster.run("sydney", "record", "list", entity, "--sort", "created_at", "--limit", "1", "-o", "json"),
  ).items[0].id;
}
