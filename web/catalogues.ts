import { relative } from "node:path";
import { createCompiledCatalog, getCatalogs } from "@lingui/cli/api";
import { getConfig } from "@lingui/conf";
import type { Plugin } from "vite";

// Lists and records are what everybody opens, and paper is written in a language that is not the app's.
const bringsItsTexts = (file: string) => /^src\/(pages\/(?!list\/|record\/|paper\/)|shell\/guides)/.test(file);

// catalogues keeps out of the first load the texts that only other pages have: half of all. They go into
// the modules that say them, in all languages, so that a change of language has nothing more to fetch.
export async function catalogues(): Promise<Plugin> {
  const config = getConfig();
  const [app] = await getCatalogs(config);
  const all = (await app?.readAll()) ?? {};
  // compiled returns a module's worth of texts as JSON: those that wanted says yes to, by the files that have them.
  const compiled = (locale: string, wanted: (files: string[]) => boolean) => {
    const texts = Object.entries(all[locale] ?? {})
      .filter(([, text]) => wanted(text.origin?.map(([file]) => file) ?? []))
      .map(([id, text]) => [id, text.translation || id]);
    const { source, errors } = createCompiledCatalog(locale, Object.fromEntries(texts), { namespace: "json" });
    if (errors[0]) throw new Error(`${locale}: ${errors[0].id}: ${errors[0].error.message}`);
    return JSON.stringify(JSON.parse(source).messages);
  };
  return {
    name: "catalogues",
    apply: "build",
    enforce: "post",
    transform(code, id) {
      const file = relative(import.meta.dirname, id);
      const [, locale] = /^src\/locales\/(\w+)\.po$/.exec(file) ?? [];
      if (locale) return `export const messages = ${compiled(locale, (files) => !files.every(bringsItsTexts))}`;
      const own = (files: string[]) => files.includes(file) && files.every(bringsItsTexts);
      if (!bringsItsTexts(file) || compiled("en", own) === "{}") return;
      const texts = config.locales.map((l) => `${l}: ${compiled(l, own)}`);
      return `import { i18n as $texts } from "@lingui/core"; $texts.load({ ${texts} });\n${code}`;
    },
  };
}
