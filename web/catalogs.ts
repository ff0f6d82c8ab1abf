import { relative } from "node:path";
import { createCompiledCatalog, getCatalogs } from "@lingui/cli/api";
import { getConfig } from "@lingui/conf";
import type { Plugin } from "vite";

// bundlesOwnMessages reports whether a file's translations are bundled with its code instead of the main
// catalog. List and record pages use the main catalog, because every user opens them. So does the print
// view, which may use a language other than the app's.
const bundlesOwnMessages = (file: string) => /^src\/(pages\/(?!list\/|record\/|print\/)|shell\/guides)/.test(file);

// splitCatalogs reduces the initial download. About half of the messages are used only by secondary pages,
// so it moves them from the main catalog into the modules that use them. Each module gets all languages, so
// switching language needs no extra request.
export async function splitCatalogs(): Promise<Plugin> {
  const config = getConfig();
  const [appCatalog] = await getCatalogs(config);
  const catalogs = (await appCatalog?.readAll()) ?? {};
  // compileMessages returns, as JSON, the compiled messages of a locale. It keeps a message only if include
  // returns true for the source files that use it.
  const compileMessages = (locale: string, include: (files: string[]) => boolean) => {
    const texts = Object.entries(catalogs[locale] ?? {})
      .filter(([, text]) => include(text.origin?.map(([file]) => file) ?? []))
      .map(([id, text]) => [id, text.translation || id]);
    const { source, errors } = createCompiledCatalog(locale, Object.fromEntries(texts), { namespace: "json" });
    if (errors[0]) throw new Error(`${locale}: ${errors[0].id}: ${errors[0].error.message}`);
    return JSON.stringify(JSON.parse(source).messages);
  };
  return {
    name: "split-catalogs",
    apply: "build",
    enforce: "post",
    transform(code, id) {
      const file = relative(import.meta.dirname, id);
      const [, locale] = /^src\/locales\/(\w+)\.po$/.exec(file) ?? [];
      if (locale)
        return `export const messages = ${compileMessages(locale, (files) => !files.every(bundlesOwnMessages))}`;
      const belongsToFile = (files: string[]) => files.includes(file) && files.every(bundlesOwnMessages);
      if (!bundlesOwnMessages(file) || compileMessages("en", belongsToFile) === "{}") return;
      const texts = config.locales.map((l) => `${l}: ${compileMessages(l, belongsToFile)}`);
      return `import { i18n as $texts } from "@lingui/core"; $texts.load({ ${texts} });\n${code}`;
    },
  };
}
