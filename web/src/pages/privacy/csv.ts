import { i18n } from "@lingui/core";
import type { PersonalData } from "../../api/privacy";
import { describeCoverage } from "../audit/describeCoverage";

// formulaStart matches what precedes a formula at a place where a spreadsheet might split the cell.
// The Go package csvcell explains the rule.
const formulaStart = /[;\t] *(?="*[=+\-@])|[\r\n] *(?="*(?:=|[+\-@].*[(|]))/g;

// quoteCell quotes a CSV value and escapes what a spreadsheet would treat as a formula.
function quoteCell(text: string): string {
  const escaped = text.replace(formulaStart, "$&'").replace(/^[=+\-@\t\r]/, "'$&");
  return `"${escaped.replaceAll('"', '""')}"`;
}

// toCsv formats a person's data as CSV, with one row per value.
export function toCsv(data: PersonalData): string {
  const rows = [[i18n.t("Type"), i18n.t("Record"), i18n.t("Field"), i18n.t("Value"), i18n.t("Date"), i18n.t("Source")]];
  for (const r of data.records) {
    const addRow = (label: string, value: string) =>
      rows.push([r.kind, r.title ?? "", label, value, r.created_at, r.source]);
    for (const f of r.fields) addRow(f.label, f.value);
    for (const f of r.previous_values ?? []) addRow(i18n.t("{field} (previous value)", { field: f.label }), f.value);
  }
  for (const access of data.accessed_by) {
    rows.push([
      i18n.t("Accessed by"),
      access.actor,
      access.action,
      String(access.count),
      access.first,
      access.site ?? data.node,
    ]);
  }
  for (const log of data.logs ?? []) rows.push([i18n.t("Audit log"), "", "", describeCoverage(log), "", ""]);
  return `\ufeff${rows.map((r) => r.map(quoteCell).join(",")).join("\r\n")}\r\n`;
}
