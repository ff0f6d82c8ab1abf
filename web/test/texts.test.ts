import { getCatalogs } from "@lingui/cli/api";
import { getConfig } from "@lingui/conf";
import { expect, test } from "vitest";

test("every message is translated into every language", { timeout: 240_000 }, async () => {
  const config = getConfig();
  const missing: string[] = [];
  let messageCount = 0;
  for (const catalog of await getCatalogs(config)) {
    const ids = Object.keys((await catalog.collect()) ?? {});
    const translations = await catalog.readAll();
    messageCount += ids.length;
    for (const locale of config.locales)
      missing.push(...ids.filter((id) => !translations[locale]?.[id]?.translation).map((id) => `${locale}: ${id}`));
  }
  console.log(`${messageCount} texts in ${config.locales.length} languages, ${missing.length} missing`);
  expect(messageCount).toBeGreaterThan(1000);
  expect(missing).toEqual([]);
});
