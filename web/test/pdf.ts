import { execFileSync } from "node:child_process";
import type { Locator, Page } from "playwright-core";

// downloadedText clicks a control, and returns the text of the PDF that it downloads, as Poppler reads it.
export async function downloadedText(page: Page, control: Locator): Promise<string> {
  const [download] = await Promise.all([page.waitForEvent("download"), control.click()]);
  return execFileSync("pdftotext", [await download.path(), "-"], { encoding: "utf8" });
}
