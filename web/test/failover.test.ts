import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { expect, onTestFinished } from "vitest";
import { holdRequests, signIn, test } from "./browser";

const outageText = "The server is not responding.";

// startProxy forwards connections to a node. While it is silent, they stay open and deliver nothing to the browser.
async function startProxy(nodeAddress: string) {
  const { hostname, port } = new URL(nodeAddress);
  const clients: Socket[] = [];
  let isSilent = false;
  const server = createServer((client) => {
    const node = connect(Number(port), hostname);
    clients.push(client);
    if (isSilent) client.cork();
    client.on("error", () => node.destroy()).pipe(node);
    node.on("error", () => client.destroy()).pipe(client);
  }).listen(0, hostname);
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return {
    address: `http://${hostname}:${(server.address() as AddressInfo).port}`,
    setSilent(silent: boolean) {
      isSilent = silent;
      for (const client of clients) client[silent ? "cork" : "uncork"]();
    },
  };
}

test("a page whose master stops answering links to the other masters, and recovers", async ({ cluster, browser }) => {
  const proxy = await startProxy(cluster.at("m1").address);
  const page = await signIn(browser, { ...cluster.at("m1"), address: proxy.address }, "ana@example.com");
  onTestFinished(() => page.context().close());
  const downloads = () =>
    page.evaluate(() =>
      performance
        .getEntriesByType("resource")
        .map((r) => r.name)
        .join(),
    );
  await expect.poll(downloads).toContain("v1/discovery");
  await page.getByRole("button", { name: /Online/ }).waitFor();

  proxy.setSilent(true);
  await page.getByRole("navigation").getByRole("link", { name: "Accounts", exact: true }).click();
  const banner = page.getByRole("status").filter({ hasText: outageText });
  await banner.waitFor({ timeout: 25_000 });
  await page.getByRole("button", { name: /Not responding/ }).waitFor();
  for (const { address } of [cluster.at("m2"), cluster.at("m3")]) {
    const link = banner.getByRole("link", { name: new URL(address).host });
    expect(await link.getAttribute("href")).toContain(`${address}/app/account`);
  }

  proxy.setSilent(false);
  await banner.waitFor({ state: "detached" });
  await page.getByRole("heading", { name: "Accounts" }).waitFor();
});

test("no tab reports an outage while requests wait and heartbeats arrive", async ({ open }) => {
  const first = await open("m1");
  const tabs = [first, await first.context().newPage()];
  await Promise.all(
    tabs.map(async (tab) => {
      await tab.goto("/app/");
      await tab.getByRole("button", { name: /Online/ }).waitFor();
      await holdRequests(tab, /api\/v1\/(?!changes)/);
      await expect(tab.getByText(outageText).waitFor({ timeout: 25_000 })).rejects.toThrow("Timeout");
    }),
  );
});
