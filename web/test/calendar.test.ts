import { expect } from "vitest";
import { axeViolations, test } from "./browser";

test("a meeting can be rescheduled by keyboard or mouse, and the move undone", async ({ cluster, open }) => {
  const id = crypto.randomUUID();
  const fields = {
    id,
    kind: "meeting",
    subject: "Show the new lamps",
    at: "2077-03-09T10:00:00Z",
  };
  await cluster.run("sydney", "record", "create", "activity", ...Object.entries(fields).map(([f, v]) => `${f}=${v}`));
  const startTime = async () =>
    Date.parse(JSON.parse(await cluster.run("sydney", "record", "get", "activity", id, "-o", "json")).record.at);
  const original = await startTime();
  const expectShiftHours = (n: number) => expect.poll(async () => ((await startTime()) - original) / 3_600_000).toBe(n);

  const page = await open("sydney");
  await page.goto("/app/agenda?view=week&date=2077-03-09");
  await page.getByLabel("Calendar owner").first().click();
  await page.getByRole("option", { name: "Everyone" }).click();
  const meeting = page.getByRole("link", { name: "Show the new lamps" });
  const toast = (day: string) => page.getByRole("alert").filter({ hasText: day });
  await meeting.press("Alt+ArrowRight");
  await toast("March 10").waitFor();
  await expectShiftHours(24);
  await meeting.press("Alt+ArrowRight");
  await expectShiftHours(48);
  await toast("March 11").getByRole("button", { name: "Undo" }).click();
  await expectShiftHours(24);
  await expect.poll(() => toast("March").allInnerTexts()).toEqual([]); // a fading toast would fail the contrast check
  expect(await axeViolations(page)).toEqual([]);

  await page.locator("body").press("3");
  await page.getByRole("heading", { level: 1, name: "March 2077" }).waitFor();
  await meeting.dragTo(page.getByRole("cell").filter({ has: page.getByRole("link", { name: /^March 11:/ }) }));
  await expectShiftHours(48);
});

test("a calendar link works until it is revoked", async ({ open }) => {
  const page = await open("sydney");
  await page.goto("/app/agenda");
  await page.getByRole("button", { name: "Subscribe" }).click();
  await page.getByRole("button", { name: "Create link" }).click();
  const { pathname, search } = new URL(await page.getByLabel("Calendar link").inputValue());
  const fetchFeed = () => fetch(new URL(pathname + search, page.url()));
  expect(await (await fetchFeed()).text()).toContain("BEGIN:VCALENDAR");
  await page.getByRole("button", { name: "Revoke link" }).click();
  await page.getByRole("button", { name: "Create link" }).waitFor();
  expect((await fetchFeed()).status).toBe(404);
});
