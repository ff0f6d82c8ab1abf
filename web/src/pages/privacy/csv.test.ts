import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import { toCsv } from "./csv";

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

test("escapes formulas, quotes and commas in values", () => {
  const fields = [{ name: "note", label: "Note", value: '=HYPERLINK("http://x","y");=1+3' }];
  const records = [
    {
      id: "1",
      entity: "contact",
      part: "person",
      kind: "Contact",
      title: 'Ana "A" Silva',
      created_at: "2026",
      source: "web",
      fields,
    },
  ];
  const lines = toCsv({ at: "", node: "m1", records, accessed_by: [] }).split("\r\n");
  expect(lines[1]).toBe('"Contact","Ana ""A"" Silva","Note","\'=HYPERLINK(""http://x"",""y"");\'=1+3","2026","web"');
});
