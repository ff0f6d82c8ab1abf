import { i18n, type Messages } from "@lingui/core";

export const languages = { en: "English", fr: "Français", es: "Español", sk: "Slovenčina" } as const;

export type Language = keyof typeof languages;

const remembered = "tradepost.portal.language";

// preferred is the language that was chosen here, or else the browser's, or else English.
export function preferred(): Language {
  const wanted = [localStorage.getItem(remembered) ?? "", ...navigator.languages].map((l) => l.slice(0, 2));
  return wanted.find((l): l is Language => l in languages) ?? "en";
}

const catalogues = import.meta.glob<{ messages: Messages }>("./locales/*.po");

// activate switches the portal to a language.
export async function activate(language: Language): Promise<void> {
  const load = catalogues[`./locales/${language}.po`];
  if (!load) throw new Error(`no catalogue of ${language}`);
  const { messages } = await load();
  i18n.loadAndActivate({ locale: language, messages });
  document.documentElement.lang = language;
}

// choose is activate by somebody, for the next time too.
export async function choose(language: Language): Promise<void> {
  localStorage.setItem(remembered, language);
  await activate(language);
}
