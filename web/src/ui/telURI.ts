// telURI returns the RFC 3966 link for a phone number. An extension or a remark is not dialed as part of it.
export function telURI(text: string): string {
  const [, number = "", rest = ""] =
    /(\+?(?:[\d\s./-]|\([\d\s]+\))*\d(?:[\d\s./)-]|\([\d\s]+\))*)(.*)/.exec(text) ?? [];
  const extension = /^[,;(\s]*(?:x|ext|extension|#)[\s.:=]*(\d+)/i.exec(rest)?.[1];
  return `tel:${number.replace(/[^+\d]/g, "")}${extension ? `;ext=${extension}` : ""}`;
}
