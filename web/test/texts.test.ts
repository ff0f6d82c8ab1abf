import { getCatalogs } from "@lingui/cli/api";
import { getConfig } from "@lingui/conf";
import { expect, test } from "vitest";

const filesOf = (message?: { origin?: [string, number?][] }) =>
  [...new Set(message?.origin?.map(([file]) => file))].sort().join();

test("every message is extracted and translated into every language", { timeout: 240_000 }, async () => {
  const config = getConfig();
  const missing: string[] = [];
  const outdated: string[] = [];
  let messageCount = 0;
  for (const catalog of await getCatalogs(config)) {
    const messages = (await catalog.collect()) ?? {};
    const ids = Object.keys(messages);
    const translations = await catalog.readAll();
    // The build bundles a message with the files that the catalog lists for it.
    for (const id of Object.keys({ ...messages, ...translations.en }))
      if (filesOf(messages[id]) !== filesOf(translations.en?.[id])) outdated.push(id);
    messageCount += ids.length;
    for (const locale of config.locales)
      missing.push(...ids.filter((id) => !translations[locale]?.[id]?.translation).map((id) => `${locale}: ${id}`));
  }
  console.log(`${messageCount} texts in ${config.locales.length} languages, ${missing.length} missing`);
  expect(messageCount).toBeGreaterThan(1000);
  expect(outdated, "run npm run extract").toEqual([]);
  expect(missing).toEqual([]);
});
