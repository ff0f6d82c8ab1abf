import type { Locator, Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { checkState } from "./automation";
import { test as base, type PageOptions, signIn } from "./browser";
import type { Cluster } from "./cluster";
import { MailCatcher } from "./mail";

interface Fixtures {
  catcher: MailCatcher;
  // hire adds the user NAME@tradepost.example in Sydney, and signs them in.
  hire: (name: string, role: string, node?: string, options?: PageOptions) => Promise<Page>;
}

const test = base.extend<Fixtures>({
  catcher: ({ cluster }, use) => use(new MailCatcher(cluster)),
  hire: ({ cluster, browser }, use) =>
    use(async (name, role, node = "sydney", options = {}) => {
      const email = `${name.toLowerCase()}@tradepost.example`;
      await cluster.addUser(email, name, "--role", role, "--site", "sydney");
      const page = await signIn(browser, cluster.at(node), email, options);
      onTestFinished(() => page.context().close());
      return page;
    }),
});

const sales = "sales@tradepost.example";
const button = (scope: Page | Locator, name: string) => scope.getByRole("button", { name, exact: true });
const editor = (page: Page, name = "Message") => page.getByRole("textbox", { name, exact: true });

async function addContact(cluster: Cluster, last_name: string, email: string, fields = {}): Promise<string> {
  const account = await cluster.create("m1", "account", { name: `${last_name} & Co`, territory: "sydney" });
  return cluster.create("m1", "contact", { last_name, email, account, ...fields });
}

test("an email survives a reload, and goes out with its template, formatting, signature and file", async ({
  cluster,
  catcher,
  hire,
}) => {
  const contact = await addContact(cluster, "Vasseur", "luc@vasseur.example", {
    locale: "fr",
    has_opted_out_of_email: true,
  });
  await addContact(cluster, "Wexford, Jr.", "al@wexford.example");
  for (const [language, subject] of Object.entries({ en: "Hello", fr: "Bonjour" })) {
    const body = `<p>${subject} {{ contact.first_name }} {{ contact.last_name }}</p>`;
    await cluster.create("m1", "message_template", { name: "A greeting", language, subject, body });
  }
  const page = await hire("Ines", "sales");
  await page.goto(`/app/contact/${contact}`);
  await button(page, "Send email").click();
  const dialog = page.getByRole("dialog", { name: "New email" });
  await dialog.getByText("has opted out").waitFor();
  await button(dialog, "Templates").click();
  await page.getByRole("menuitem", { name: "A greeting" }).click();
  await dialog.getByText(/no value.*contact.first_name/).waitFor();
  await editor(page).click();
  await page.keyboard.press("Enter");
  await button(dialog, "Bold").click();
  await page.keyboard.type("Merci ");
  await editor(page).evaluate((element) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/html", '<span style="font-style:italic">beaucoup</span><img src=x onerror=alert(1)>');
    element.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true }));
  });
  await button(dialog, "Cc/Bcc").click();
  await dialog.getByLabel("Cc", { exact: true }).fill("wexf");
  await page.getByRole("option", { name: "al@wexford.example" }).click();

  await page.reload();
  await button(page, "Send email").click();
  await button(dialog, "Add signature").click();
  await editor(page, "Your signature").fill("Ines, Sydney office");
  await button(page, "Save").click();
  await editor(page, "Your signature").waitFor({ state: "detached" });
  await dialog
    .locator("[type=file]:not([accept])")
    .setInputFiles({ name: "prices.txt", mimeType: "text/plain", buffer: Buffer.from("12") });
  await checkState(page, "email-compose");
  await dialog.getByLabel("Bcc", { exact: true }).fill("files@vasseur.example");
  await button(dialog, "Send").click();

  const mail = await catcher.waitFor("luc@vasseur.example", "Bonjour");
  expect(mail.to).toEqual(["luc@vasseur.example", "al@wexford.example", "files@vasseur.example"]);
  expect(mail.html).toMatch(/Bonjour Vasseur.*<strong>Merci <\/strong><em>beaucoup<\/em>.*Ines, Sydney office/s);
  expect(mail.attachments).toMatchObject([{ name: "prices.txt", data: btoa("12") }]);
  await page.getByRole("article").getByText("Sent", { exact: true }).waitFor();
  await checkState(page, "email-timeline");
  await button(page, "Reply all").click();
  await page.getByRole("dialog").getByText("al@wexford.example").waitFor();
});

test("a pasted image is sent, shown and forwarded", async ({ cluster, catcher, hire }) => {
  const contact = await addContact(cluster, "Quill", "bo@quill.example");
  const page = await hire("Uma", "sales");
  await page.goto(`/app/contact/${contact}`);
  await button(page, "Send email").click();
  await editor(page).fill("See the plan:");
  await page.getByLabel("Subject").fill("Floor plan");
  await editor(page).evaluate(async (element) => {
    const canvas = new OffscreenCanvas(120, 40);
    canvas.getContext("2d")?.fillRect(0, 0, 120, 40);
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File([await canvas.convertToBlob()], "plan.png", { type: "image/png" }));
    element.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true }));
  });
  await editor(page).getByAltText("plan.png").waitFor();
  await button(page, "Send").click();
  const sent = await catcher.waitFor("bo@quill.example", "Floor plan");
  const shown = page.getByRole("article").getByAltText("plan.png");
  await expect.poll(() => shown.evaluate((image: HTMLImageElement) => image.naturalWidth)).toBe(120);

  await button(page, "Forward").click();
  await page.getByRole("dialog").getByAltText("plan.png").waitFor();
  await page.getByRole("dialog").getByLabel("To", { exact: true }).fill("builder@elsewhere.example");
  await checkState(page, "email-forward");
  await button(page, "Send").click();
  const forwarded = await catcher.waitFor("builder@elsewhere.example", "Fwd: Floor plan");
  expect(forwarded.html).toMatch(/Forwarded message.*bo@quill.example.*See the plan.*src="cid:/s);
  expect(forwarded.attachments).toEqual(sent.attachments);
});

test("a refused email says why, and can be corrected and sent again", async ({ cluster, catcher, hire }) => {
  const contact = await addContact(cluster, "Yarrow", "reject@yarrow.example");
  const page = await hire("Jon", "sales", "sydney", { phone: true, dark: true });
  await page.goto(`/app/contact/${contact}`);
  await button(page, "Send email").click();
  await editor(page).fill("Can we talk?");
  await page.getByLabel("Subject").fill("A short call");
  await checkState(page, "email-compose-phone");
  await button(page, "Send").click();
  await page.getByRole("article").getByText("User unknown").waitFor();
  await page.goto("/app/emails?view=failed");
  await page.getByRole("button", { name: "A short call" }).click();
  await page.getByText("Can we talk?").waitFor();
  await checkState(page, "email-failed-phone");
  await button(page, "Edit").click();
  const to = page.getByRole("dialog").getByLabel("To", { exact: true });
  await to.click(); // waits for the dialog, which moves the focus when it opens
  await to.press("Backspace");
  await to.fill("kim@yarrow.example");
  await editor(page).press("Control+a"); // fill would race with the editor, which restores its selection on focus
  await page.keyboard.type("Can we talk today?");
  await button(page, "Save").click();
  await button(page, "Send again").click();
  expect((await catcher.waitFor("kim@yarrow.example")).text.trim()).toBe("Can we talk today?");
  const path = `emails/${new URL(page.url()).searchParams.get("email")}`;
  const change = cluster.send("m1", "PUT", path, { to: ["al@yarrow.example"], subject: "Too late", html: "" });
  await expect(change).rejects.toThrow("only a draft or a failed email");
});

const hostile = `<p>Pay <b>now</b></p><script>window.hacked=1</script><img src=x onerror="window.hacked=1">
  <img src="https://evil.example/pixel.gif"><svg onload="window.hacked=1"></svg><iframe src="https://evil.example"></iframe>
  <link rel=stylesheet href="https://evil.example/a.css"><style>body{display:none}</style><form action=/signin><input></form>
  <meta http-equiv=refresh content="0;https://evil.example"><a href="javascript:window.hacked=1">Click here</a>
  <div style="position:fixed;inset:0;background:url(https://evil.example/b.png)">Overlay</div>`;

test("hostile HTML runs no script and loads nothing, even if the server lets it through", async ({
  cluster,
  catcher,
  hire,
}) => {
  const contact = await addContact(cluster, "Zoller", "eve@zoller.example");
  const page = await hire("Kai", "sales");
  const requests: string[] = [];
  page.on("request", (request) => requests.push(request.url()));
  await catcher.send({ from: "eve@zoller.example", to: sales, subject: "Urgent", text: "Pay now", html: hostile });
  const email = page.getByRole("article", { name: "Urgent" });
  const expectHarmless = async () => {
    await email.getByText("Click here").click();
    await email.getByText("Remote images are blocked").click(); // fails if the email covers the page
    expect(await email.locator("p > b").textContent()).toBe("now");
    expect(await email.locator("script, img, iframe, link, style, form, input, meta, [onload]").count()).toBe(0);
    expect(await page.evaluate(() => "hacked" in window)).toBe(false);
    expect(requests.filter((url) => /evil\.example|\/x$/.test(url))).toEqual([]);
  };
  await page.goto(`/app/contact/${contact}`);
  await expectHarmless();
  await page.getByRole("link", { name: "Urgent" }).click();
  await page.getByRole("region", { name: "Conversation" }).waitFor();
  await expectHarmless();
  await checkState(page, "email-activity");
  await page.route(/\/api\/v1\/emails\//, async (route) =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), html: `${hostile}<p>Unsanitized</p>` } }),
  );
  await page.reload();
  await email.getByText("Unsanitized").waitFor();
  await expectHarmless();
});

test("an email to support is answered from the help desk, in the same thread", async ({ cluster, catcher, hire }) => {
  const from = "mia@ulmer.example";
  await addContact(cluster, "Ulmer", from, { portal: true });
  const page = await hire("Lea", "service");
  await catcher.send({ from, to: "support@tradepost.example", subject: "The pump leaks", text: "It drips at night." });
  await page.goto("/app/desk");
  await page.getByRole("button", { name: "The pump leaks" }).click();
  await page.getByText(/emailed to .*mia@ulmer.example/).waitFor();
  await page.getByLabel("Your reply").fill("Tighten the <red> valve.");
  await page.route(/\/emails$/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await button(page, "Reply and wait for customer").click();
  await page.getByRole("alert").getByText("(unreachable)").first().waitFor();
  await button(page, "Reply and wait for customer").click();
  await button(page, "Log customer reply").waitFor();

  const answers = async () =>
    (await catcher.list(from)).filter((mail) => mail.text.includes("Tighten the <red> valve."));
  await expect
    .poll(answers)
    .toMatchObject([{ from: expect.stringContaining("support@"), raw: expect.stringMatching(/^In-Reply-To: </im) }]);
  for (const answer of await answers()) await catcher.reply(answer, "That fixed it.");
  const conversation = page.getByRole("list", { name: "Conversation" });
  await conversation.getByText("That fixed it.").waitFor();
  await checkState(page, "email-desk");
  expect(await conversation.getByText("It drips at night.").count()).toBe(1);
  expect(await answers()).toHaveLength(1);

  await page.getByLabel("Send by email").uncheck();
  await page.getByLabel("Your reply").fill("Confirmed by phone.");
  await button(page, "Reply").click();
  await conversation.getByText("Confirmed by phone.").waitFor();
  const logged = 'body == "Confirmed by phone." && delivery == null';
  expect(await cluster.run("sydney", "record", "list", "activity", "--filter", logged)).toContain("The pump leaks");
});

test.for(["contact", "lead"])(
  "an unmatched email is linked to a %s, and reaches their branch",
  async (entity, { cluster, catcher, open }) => {
    const last_name = `Tilbury${entity}`;
    const id = await (entity === "lead"
      ? cluster.create("m1", "lead", { last_name, company: "Tilbury Docks", territory: "sydney" })
      : addContact(cluster, last_name, "work@tilbury.example"));
    const subject = `A ${entity} writes from home`;
    await catcher.send({ from: `${entity}@home.example`, to: sales, subject, text: "Please send your catalog." });
    const page = await open("m1");
    await page.goto("/app/emails");
    await button(page, "Unmatched").click();
    await page.getByLabel("Mailboxes").selectOption(sales);
    const row = page.getByRole("button", { name: subject });
    await row.click();
    await page.getByText("Please send your catalog.").waitFor();
    await checkState(page, "email-inbox");
    await button(page, "Link to record…").click();
    await page.getByLabel("Object").selectOption(entity);
    await page.getByRole("dialog").getByLabel("Record", { exact: true }).fill(last_name);
    await page.getByRole("option", { name: last_name }).click();
    await button(page, "Save").click();
    await row.waitFor({ state: "detached" });
    await expect.poll(() => cluster.list("sydney", "activity", `${entity} == "${id}"`)).toMatchObject([{ subject }]);
  },
);

test("a salesperson connects, edits and removes their mailbox", async ({ cluster, catcher, hire }) => {
  const address = "noor@tradepost.example";
  const contact = await addContact(cluster, "Selwyn", "pat@selwyn.example");
  const { imap, password } = await catcher.connection();
  const page = await hire("Noor", "sales", "m1");
  await page.goto(`/app/contact/${contact}`); // writing to a contact shares their email
  await button(page, "Send email").click();
  await editor(page).fill("Shall we meet?");
  await page.getByLabel("Subject").fill("A meeting");
  await button(page, "Send").click();
  await page.getByRole("article").getByText("Sent", { exact: true }).waitFor();
  await page.goto("/app/admin/mailboxes");
  await button(page, "Connect mailbox").click();
  expect(await page.getByLabel("Visibility").inputValue()).toBe("private");
  await page.getByLabel("Visibility").selectOption("subject");
  await page.getByLabel("IMAP server").fill(imap);
  await page.getByLabel(/^Password/).fill("wrong");
  await button(page, "More options").click();
  await page.getByLabel("Do not use TLS").check();
  await button(page, "Save").click();
  await page.getByRole("dialog").getByRole("alert").waitFor();
  await checkState(page, "mailbox-connect");
  await page.getByLabel(/^Password/).fill(password);
  await button(page, "Save").click();
  const panel = page.getByRole("region", { name: address });
  await panel.waitFor();
  await catcher.send({ from: "pat@selwyn.example", to: address, subject: "Lunch", text: "Confidential" });
  await panel.getByText("Stored: 1").waitFor();
  await checkState(page, "mailboxes");
  const stored = await cluster.list("m1", "activity", `contact == "${contact}" && direction == "in"`);
  expect(stored.map((a) => [a.subject, a.body])).toEqual([["Lunch", undefined]]);

  await button(page, `Actions for ${address}`).click();
  await page.getByRole("menuitem", { name: "Edit" }).click();
  await page.getByLabel("Pause syncing").check();
  await button(page, "Save").click();
  await panel.getByText("Paused").waitFor();
  await button(page, `Actions for ${address}`).click();
  await page.getByRole("menuitem", { name: "Remove" }).click();
  await button(page, "Remove").click();
  await panel.waitFor({ state: "detached" });
});

test("an agent at a branch accepts an email that opened no case", async ({ cluster, catcher, hire }) => {
  const [from, subject] = ["una@holt.example", "Auto reply: does not switch off"];
  await addContact(cluster, "Holt", from);
  const page = await hire("Hedda", "service");
  await catcher.send({ from, to: "support@tradepost.example", subject, text: "Please help." });
  await page.goto("/app/emails");
  await page.getByRole("button", { name: /^Held emails \d/ }).click();
  const panel = page.getByRole("region", { name: subject });
  await panel.getByText("so it opened no case").waitFor();
  await checkState(page, "held-emails");
  await button(panel, "Accept").click();
  await panel.waitFor({ state: "detached" });
  expect(await cluster.list("sydney", "case", `subject == "${subject}"`)).toHaveLength(1);
});

test("an admin registers Google, and a user at a branch returns there from the provider", async ({ open }) => {
  const admin = await open("m1");
  await admin.goto("/app/admin/mailboxes");
  await button(admin, "Set up Google").click();
  await expect.poll(() => admin.getByLabel("Redirect URI").inputValue()).toContain("/oauth/mail");
  const redirectUri = await admin.getByLabel("Redirect URI").inputValue();
  await admin.getByLabel("Client ID").fill("our-client");
  await admin.getByLabel("Client secret").fill("our-secret");
  await checkState(admin, "mailbox-oauth");
  await button(admin, "Save").click();
  await button(admin, "Edit the Google registration").waitFor();

  const page = await open("sydney");
  let asked = new URLSearchParams();
  await page.route(/^https:\/\/accounts\.google\.com/, (route) => {
    asked = new URL(route.request().url()).searchParams;
    const location = `${redirectUri}?error=access_denied&state=${asked.get("state")}`; // a code would go to the real provider
    return route.fulfill({ status: 302, headers: { location } });
  });
  await page.goto("/app/admin/mailboxes");
  const start = page.url();
  await button(page, "Connect with Google").click();
  await page.getByText("provider did not allow access").waitFor();
  expect(page.url()).toBe(start);
  expect(Object.fromEntries(asked)).toMatchObject({
    client_id: "our-client",
    redirect_uri: redirectUri,
    access_type: "offline",
  });
});
