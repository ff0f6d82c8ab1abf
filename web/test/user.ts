import { getCatalogs } from "@lingui/cli/api";
import { getConfig } from "@lingui/conf";
import { type I18n, setupI18n } from "@lingui/core";
import type { Locator, Page } from "playwright-core";
import { expect } from "vitest";

// loadTexts returns the messages of the app and of the sign-in pages in a language.
export async function loadTexts(language: string): Promise<I18n> {
  const messages: Record<string, string> = {};
  for (const catalog of await getCatalogs(getConfig()))
    for (const [id, text] of Object.entries((await catalog.read(language)) ?? {}))
      messages[id] ??= text.translation ?? id;
  return setupI18n({ locale: language, messages: { [language]: messages } });
}

// singleSpaced replaces each run of white space, which includes no-break spaces, with one space.
export const singleSpaced = (text: string) => text.replace(/\s+/g, " ");

type Values = Record<string, string | number>;

// A User operates the app in their language, and counts their clicks. Controls are named by message ID. Every button,
// link and option is clicked, even if Enter would do. Typing, and moving between text fields with Tab, is not counted.
export class User {
  clicks = 0;

  constructor(
    readonly page: Page,
    private readonly texts: I18n,
  ) {}

  t(id: string, values?: Values): string {
    return this.texts._(id, values);
  }

  async click(control: Locator) {
    this.clicks++;
    await control.click();
  }

  // open follows a link from outside the app.
  async open(url: string) {
    this.clicks++;
    await this.page.goto(url);
  }

  async press(id: string, values?: Values) {
    await this.click(this.page.getByRole("button", { name: this.t(id, values), exact: true }).last());
  }

  async follow(id: string) {
    await this.click(this.page.getByRole("link", { name: this.t(id), exact: true }).first());
  }

  field(id: string, values?: Values): Locator {
    const label = singleSpaced(this.t(id, values)).replace(/[()]/g, "\\$&").replaceAll(" ", "\\s");
    return this.page.getByLabel(new RegExp(`^\\s*${label}[\\s*]*$`)).and(this.page.locator("input, textarea, select"));
  }

  async fill(values: Record<string, string>) {
    for (const [id, value] of Object.entries(values)) await this.field(id).fill(value);
  }

  // choose focuses a list, narrows it by typing, and clicks the option.
  async choose(field: Locator, option: string) {
    if (await field.evaluate((input) => input !== document.activeElement)) await this.click(field);
    await field.fill(option);
    await this.click(this.page.getByRole("option", { name: new RegExp(`^(\\w{1,2} )?${option}`, "i") }).first());
  }

  async upload(button: string, name: string, mimeType: string, buffer: Buffer) {
    const [chooser] = await Promise.all([this.page.waitForEvent("filechooser"), this.press(button)]);
    await chooser.setFiles({ name, mimeType, buffer });
  }

  // sees waits until a part of the page contains the text.
  async sees(text: string, part = this.page.locator("body")) {
    // biome-ignore lint/performance/useDomNodeTextContent: only visible text counts
    await expect.poll(async () => singleSpaced(await part.innerText())).toContain(singleSpaced(text));
  }

  // screenshot saves the page in the directory SCREENSHOTS, if that variable is set.
  async screenshot(name: string) {
    const dir = process.env.SCREENSHOTS;
    if (dir) await this.page.screenshot({ path: `${dir}/firstday-${this.texts.locale}-${name}.png`, fullPage: true });
  }
}
