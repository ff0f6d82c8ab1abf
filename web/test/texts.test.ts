import { getCatalogs } from "@lingui/cli/api";
import { getConfig } from "@lingui/conf";
import { expect, test } from "vitest";

test("every text in the code is there in every language", { timeout: 240_000 }, async () => {
  const config = getConfig();
  const missing: string[] = [];
  let texts = 0;
  for (const catalogue of await getCatalogs(config)) {
    const said = Object.keys((await catalogue.collect()) ?? {});
    const known = await catalogue.readAll();
    texts += said.length;
    for (const locale of config.locales)
      missing.push(...said.filter((id) => !known[locale]?.[id]?.translation).map((id) => `${locale}: ${id}`));
  }
  console.log(`${texts} texts in ${config.locales.length} languages, ${missing.length} missing`);
  expect(texts).toBeGreaterThan(1000);
  expect(missing).toEqual([]);
});
