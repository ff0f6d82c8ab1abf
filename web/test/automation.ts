import type { Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { axeViolations } from "./browser";
import type { Cluster } from "./cluster";

// addWorkflow saves a workflow for the duration of the test. Its condition must match no other test's records.
export async function addWorkflow(cluster: Cluster, name: string, yaml: string): Promise<void> {
  await cluster.send("m1", "POST", "workflows", { yaml: `name: ${name}\n${yaml}` });
  removeAfterTest(cluster, `workflows/${name}`);
}

export const removeAfterTest = (cluster: Cluster, path: string) =>
  onTestFinished(() => cluster.send("m1", "DELETE", path));

// checkState checks the accessibility and width of a state that pages.test.ts cannot reach by URL.
export async function checkState(page: Page, name: string): Promise<void> {
  expect.soft(await axeViolations(page), name).toEqual([]);
  expect
    .soft(await page.evaluate(() => document.documentElement.scrollWidth - window.innerWidth), name)
    .toBeLessThanOrEqual(0);
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png` });
}
