import { i18n, type Messages } from "@lingui/core";

export const languages = { en: "English", fr: "Français", es: "Español", sk: "Slovenčina" } as const;

export type Language = keyof typeof languages;

const storageKey = "tradepost.portal.language";

// preferredLanguage returns the language saved in this browser, falling back to the browser's languages
// and then English.
export function preferredLanguage(): Language {
  const candidates = [localStorage.getItem(storageKey) ?? "", ...navigator.languages].map((l) => l.slice(0, 2));
  return candidates.find((l): l is Language => l in languages) ?? "en";
}

const catalogs = import.meta.glob<{ messages: Messages }>("./locales/*.po");

// activateLanguage switches the portal to a language without saving the choice.
export async function activateLanguage(language: Language): Promise<void> {
  const load = catalogs[`./locales/${language}.po`];
  if (!load) throw new Error(`no message catalog for ${language}`);
  const { messages } = await load();
  i18n.loadAndActivate({ locale: language, messages });
  document.documentElement.lang = language;
}

// setLanguage activates a language and saves the choice.
export async function setLanguage(language: Language): Promise<void> {
  localStorage.setItem(storageKey, language);
  await activateLanguage(language);
}
