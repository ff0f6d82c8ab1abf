import type { BrowserContext, Page } from "playwright-core";
import { test as base, signIn } from "./browser";

let context: BrowserContext | undefined; // shared by the tests of a file; closed with the browser

// test adds two fixtures: page, on which Ana is signed in at Sydney, and create, which creates a record at
// Sydney and returns its ID. The tests of a file share one session.
export const test = base.extend<{
  page: Page;
  create: (entity: string, fields: Record<string, string>) => Promise<string>;
}>({
  page: async ({ browser, cluster }, use) => {
    const page = await (context?.newPage() ?? signIn(browser, cluster.at("sydney"), "ana@example.com"));
    context = page.context();
    await use(page);
    await page.unrouteAll({ behavior: "ignoreErrors" });
    await page.close();
  },
  create: ({ cluster }, use) =>
    use(async (entity, fields) => {
      const id = crypto.randomUUID();
      const pairs = Object.entries({ id, ...fields }).map(([f, v]) => `${f}=${v}`);
      await cluster.run("sydney", "record", "create", entity, ...pairs);
      return id;
    }),
});
