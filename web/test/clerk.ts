import type { BrowserContext, Page } from "playwright-core";
import { test as base, signIn } from "./browser";

let context: BrowserContext | undefined; // one sign-in serves all; it ends with the browser

// test gives a test a page of Ana at Sydney, and how to make a record there.
export const test = base.extend<{
  page: Page;
  make: (entity: string, fields: Record<string, string>) => Promise<string>;
}>({
  page: async ({ browser, cluster }, use) => {
    const page = await (context?.newPage() ?? signIn(browser, cluster.at("sydney"), "ana@example.com"));
    context = page.context();
    await use(page);
    await page.unrouteAll({ behavior: "ignoreErrors" });
    await page.close();
  },
  make: ({ cluster }, use) =>
    use(async (entity, fields) => {
      const id = crypto.randomUUID();
      const pairs = Object.entries({ id, ...fields }).map(([f, v]) => `${f}=${v}`);
      await cluster.run("sydney", "record", "create", entity, ...pairs);
      return id;
    }),
});
