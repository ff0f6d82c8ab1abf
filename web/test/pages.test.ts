import type { Page } from "playwright-core";
import { expect } from "vitest";
import { axeViolations, type PageOptions, test, trackLoading } from "./browser";
import type { Cluster } from "./cluster";

// The main pages, by name.
const pages = {
  home: "/app/",
  list: "/app/account",
  board: "/app/opportunity?board=stage",
  grouped: "/app/invoice?view=unpaid&group=account",
  new: "/app/contact/new",
  reviews: "/app/reviews",
  fleet: "/app/fleet",
  emails: "/app/emails",
  desk: "/app/desk",
  call: "/app/call",
  quote: "/app/quote/new",
  calendar: "/app/agenda?view=month",
  week: "/app/agenda?view=week",
  import: "/app/import",
  map: "/app/account?board=billing_address",
  dashboard: "/app/dashboards",
  forecast: "/app/insights/forecast",
  funnel: "/app/insights/funnel",
  trends: "/app/insights/trends",
  receivables: "/app/insights/receivables",
  reports: "/app/reports",
  report: "/app/reports/new",
  settings: "/app/admin",
  company: "/app/admin/company",
  users: "/app/admin/users",
  roles: "/app/admin/roles",
  role: "/app/admin/roles/sales",
  "add-branch": "/app/admin/add-branch",
  territories: "/app/admin/territories",
  plugins: "/app/admin/plugins",
  "api-keys": "/app/admin/tokens",
  audit: "/app/admin/audit",
  "break-glass": "/app/admin/break-glass",
  privacy: "/app/admin/privacy",
  entities: "/app/admin/entities",
  entity: "/app/admin/entities/account",
  rules: "/app/admin/rules",
  pipelines: "/app/admin/pipelines",
  sequences: "/app/admin/series",
  signin: "/signin",
  account: "/signin/account",
  portal: "/portal/",
};

// The pages that only a master shows in full.
const masterPages = {
  workflows: "/app/admin/workflows",
  workflow: "/app/admin/workflows/_new?template=escalate-case",
  export: "/app/admin/export",
  lines: "/app/admin/phone",
  forms: "/app/admin/forms",
  refusals: "/app/admin/refusals",
  webhooks: "/app/admin/webhooks",
  mirror: "/app/admin/mirror",
  mailServer: "/app/admin/email",
  mailboxes: "/app/admin/mailboxes",
  jobs: "/app/admin/jobs",
};

// The spacing of click targets on these pages depends on the time of day or on data from concurrent tests.
// Target sizes are therefore not checked there.
const pagesWithUnstableLayout =
  /^(home|list|board|grouped|deal|map|reviews|fleet|desk|calendar|week|dashboard|saved|audit|record|order|case)$/;

const variants: PageOptions[] = [{}, { phone: true, dark: true }];

test.for(variants)("every page is accessible: %o", { timeout: 400_000 }, async (variant, { cluster, open }) => {
  const records = {
    record: `/app/account/${await oldestId(cluster, "account")}`,
    deal: `/app/opportunity/${await oldestId(cluster, "opportunity")}`,
    order: `/app/order/${await oldestId(cluster, "order")}`,
    taxes: "/app/admin/taxes",
    user: `/app/admin/users/${await oldestId(cluster, "user")}`,
    case: `/app/case/${await oldestId(cluster, "case")}`,
    saved: `/app/dashboards/${await oldestId(cluster, "dashboard")}`,
  };
  await checkPages(await open("sydney", variant), variant, { ...pages, ...records });
});

test.for(variants)("every page of a master is accessible: %o", async (variant, { open }) => {
  await checkPages(await open("m1", variant), variant, masterPages);
});

async function checkPages(page: Page, variant: PageOptions, paths: Record<string, string>) {
  const all = Object.entries(paths);
  const waitForLoad = trackLoading(page);
  let violations = 0;
  for (const [name, path] of all) {
    await page.goto(path);
    await page.getByRole("heading", { level: 1 }).waitFor();
    await waitForLoad();
    const pageViolations = await axeViolations(page, !pagesWithUnstableLayout.test(name));
    violations += pageViolations.length;
    expect.soft(pageViolations, name).toEqual([]);
    // A phone is narrower than a desktop at 200% zoom, so the phone variant covers zooming too.
    const overflow = await page.evaluate(() => document.documentElement.scrollWidth - window.innerWidth);
    expect.soft(overflow, `${name}: pixels beyond the right edge`).toBeLessThanOrEqual(0);
  }
  console.log(`axe ${JSON.stringify(variant)}: ${all.length} pages, ${violations} violations`);
}

// oldestId returns the ID of the oldest record at the branch, which is never one that another test created.
async function oldestId(cluster: Cluster, entity: string): Promise<string> {
  return JSON.parse(
    await cluster.run("sydney", "record", "list", entity, "--sort", "created_at", "--limit", "1", "-o", "json"),
  ).items[0].id;
}
