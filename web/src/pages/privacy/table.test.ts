import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import { tableOf } from "./table";

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

test("no value of a person becomes a formula, or a cell of its own", () => {
  const fields = [{ name: "note", label: "Note", value: '=HYPERLINK("http://x","y")' }];
  const records = [
    {
      id: "1",
      entity: "contact",
      part: "person",
      kind: "Contact",
      title: 'Ana "A" Silva',
      since: "2026",
      from: "web",
      fields,
    },
  ];
  const lines = tableOf({ at: "", node: "m1", records, seen_by: [] }).split("\r\n");
  expect(lines[1]).toBe('"Contact","Ana ""A"" Silva","Note","\'=HYPERLINK(""http://x"",""y"")","2026","web"');
});
