import { i18n, type Messages } from "@lingui/core";

// languages are those that the app speaks, each by its own name.
export const languages = { en: "English", fr: "Français", es: "Español", sk: "Slovenčina" } as const;

export type Language = keyof typeof languages;

const remembered = "tradepost.language";

// preferred is the language that was chosen here, or else the browser's, or else English.
export function preferred(): Language {
  const wanted = [localStorage.getItem(remembered) ?? "", ...navigator.languages].map((l) => l.slice(0, 2));
  return wanted.find((l): l is Language => l in languages) ?? "en";
}

const catalogues = import.meta.glob<{ messages: Messages }>("./*.po");

// catalogueOf returns the texts of a language.
export async function catalogueOf(language: Language): Promise<Messages> {
  const load = catalogues[`./${language}.po`];
  if (!load) throw new Error(`no catalogue of ${language}`);
  return (await load()).messages;
}

// activate switches the whole app to a language and remembers it.
export async function activate(language: Language): Promise<void> {
  i18n.load(language, await catalogueOf(language)); // beside the texts that pages have brought
  i18n.activate(language);
  localStorage.setItem(remembered, language);
  // biome-ignore lint/suspicious/noDocumentCookie: not every browser has a cookie store
  document.cookie = `language=${language}; path=/signin; max-age=31536000; samesite=lax`; // the node writes those pages
  document.documentElement.lang = language;
}
