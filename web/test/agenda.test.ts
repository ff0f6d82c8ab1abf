import { expect } from "vitest";
import { barriers, test } from "./browser";

test("a meeting is moved by keyboard and by mouse, and back", async ({ cluster, open }) => {
  const id = crypto.randomUUID();
  const fields = {
    id,
    kind: "meeting",
    subject: "Show the new lamps",
    at: "2077-03-09T10:00:00Z",
  };
  await cluster.run("sydney", "record", "create", "activity", ...Object.entries(fields).map(([f, v]) => `${f}=${v}`));
  const at = async () =>
    Date.parse(JSON.parse(await cluster.run("sydney", "record", "get", "activity", id, "-o", "json")).record.at);
  const begun = await at();
  const hours = (n: number) => expect.poll(async () => ((await at()) - begun) / 3_600_000).toBe(n);

  const page = await open("sydney");
  await page.goto("/app/agenda?view=week&date=2077-03-09");
  await page.getByLabel("Whose calendar").first().click();
  await page.getByRole("option", { name: "The whole branch" }).click();
  const meeting = page.getByRole("link", { name: "Show the new lamps" });
  const toast = (day: string) => page.getByRole("alert").filter({ hasText: day });
  await meeting.press("Alt+ArrowRight");
  await toast("March 10").waitFor();
  await hours(24);
  await meeting.press("Alt+ArrowRight");
  await hours(48);
  await toast("March 11").getByRole("button", { name: "Undo" }).click();
  await hours(24);
  await expect.poll(() => toast("March").allInnerTexts()).toEqual([]); // one that fades has no contrast
  expect(await barriers(page)).toEqual([]);

  await page.locator("body").press("3");
  await page.getByRole("heading", { level: 1, name: "March 2077" }).waitFor();
  await meeting.dragTo(page.getByRole("cell").filter({ has: page.getByRole("link", { name: /^March 11:/ }) }));
  await hours(48);
});
