import { i18n } from "@lingui/core";
import type { Known } from "../../api/privacy";

// A spreadsheet takes a text that begins so for a formula.
const cell = (text: string) => `"${(/^[=+\-@\t\r]/.test(text) ? `'${text}` : text).replaceAll('"', '""')}"`;

// tableOf writes all that is known of a person for a spreadsheet: a line for each value.
export function tableOf(known: Known): string {
  const rows = [[i18n.t("Kind"), i18n.t("Record"), i18n.t("Field"), i18n.t("Value"), i18n.t("Since"), i18n.t("From")]];
  for (const r of known.records) {
    const row = (label: string, value: string) => rows.push([r.kind, r.title ?? "", label, value, r.since, r.from]);
    for (const f of r.fields) row(f.label, f.value);
    for (const f of r.before ?? []) row(i18n.t("{field}, before", { field: f.label }), f.value);
  }
  for (const s of known.seen_by) {
    rows.push([i18n.t("Seen by"), s.actor, s.action, String(s.times), s.first, known.node]);
  }
  return `\ufeff${rows.map((r) => r.map(cell).join(",")).join("\r\n")}\r\n`;
}
