import { defineConfig } from "@lingui/cli";
import { extractor } from "@lingui/cli/api";
import { formatter } from "@lingui/format-po";

// The sign-in pages are rendered by the server. Their messages are {{.Say "…"}} in templates and t("…") in
// the script.
const signInExtractor: typeof extractor = {
  match: (file) => file.includes("server/httpapi/page/"),
  extract(file, code, onMessage) {
    for (const [, id = ""] of code.matchAll(/(?:\.Say |\bt\()"([^"]+)"/g)) onMessage({ id, origin: [file, 0] });
  },
};

// The server renders PDF files and notification emails with the app's catalog.
// Their messages are say("…") and texts.Say("…").
const pdfExtractor: typeof extractor = {
  match: (file) => file.endsWith(".go"),
  extract(file, code, onMessage) {
    for (const [, id = ""] of code.matchAll(/\b[sS]ay\(\s*"([^"]+)"/g)) onMessage({ id, origin: [file, 0] });
  },
};

export default defineConfig({
  sourceLocale: "en",
  locales: ["en", "fr", "es", "sk"],
  catalogs: [
    {
      path: "../internal/i18n/app/{locale}",
      include: ["src", "../app/channel/document", "../app/notifications"],
      exclude: ["src/portal/**"],
    },
    { path: "src/portal/locales/{locale}", include: ["src/portal"] }, // the only messages sent to customers
    { path: "../internal/i18n/signin/{locale}", include: ["../server/httpapi/page"] },
  ],
  extractors: [signInExtractor, pdfExtractor, extractor],
  format: formatter({ lineNumbers: false }),
  orderBy: "messageId",
});
