import { defineConfig } from "@lingui/cli";
import { extractor } from "@lingui/cli/api";
import { formatter } from "@lingui/format-po";

// The pages for signing in are the node's own, and plain: {{.Say "…"}} in their templates, t("…") in their script.
const signIn: typeof extractor = {
  match: (file) => file.includes("server/httpapi/page/"),
  extract(file, code, found) {
    for (const [, id = ""] of code.matchAll(/(?:\.Say |\bt\()"([^"]+)"/g)) found({ id, origin: [file, 0] });
  },
};

export default defineConfig({
  sourceLocale: "en",
  locales: ["en", "fr", "es", "sk"],
  catalogs: [
    { path: "src/locales/{locale}", include: ["src"], exclude: ["src/portal/**"] },
    { path: "src/portal/locales/{locale}", include: ["src/portal"] }, // customers are sent no others
    { path: "src/signin/locales/{locale}", include: ["../server/httpapi/page"] },
  ],
  extractors: [signIn, extractor],
  format: formatter({ lineNumbers: false }),
  orderBy: "messageId",
});
