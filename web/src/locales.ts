import { i18n, type Messages } from "@lingui/core";
import { loadErrorTexts } from "./api/errorText";

// languages maps each supported language to its native name.
export const languages = { en: "English", fr: "Français", es: "Español", sk: "Slovenčina" } as const;

export type Language = keyof typeof languages;

const storageKey = "tradepost.language";

// preferredLanguage returns the language saved in this browser, falling back to the browser's languages
// and then English.
export function preferredLanguage(): Language {
  const candidates = [localStorage.getItem(storageKey) ?? "", ...navigator.languages].map((l) => l.slice(0, 2));
  return candidates.find((l): l is Language => l in languages) ?? "en";
}

const catalogs = import.meta.glob<{ messages: Messages }>("../../internal/i18n/app/*.po");

// loadCatalog returns the messages of a language.
async function loadCatalog(language: Language): Promise<Messages> {
  const load = catalogs[`../../internal/i18n/app/${language}.po`];
  if (!load) throw new Error(`no message catalog for ${language}`);
  return (await load()).messages;
}

// activateLanguage switches the app to a language and saves the choice.
export async function activateLanguage(language: Language): Promise<void> {
  void loadErrorTexts(language); // no page waits for these
  i18n.load(language, await loadCatalog(language)); // adds to the messages that page modules have already loaded
  i18n.activate(language);
  localStorage.setItem(storageKey, language);
  // biome-ignore lint/suspicious/noDocumentCookie: not every browser has a cookie store
  document.cookie = `language=${language}; path=/signin; max-age=31536000; samesite=lax`; // read by the server, which renders the sign-in pages
  document.documentElement.lang = language;
}
