import { i18n } from "@lingui/core";
import { useState } from "react";
import { Problem } from "../../api/client";
import type { Op } from "../../api/records";
import { useTrial } from "../../api/trial";
import type { Entity, Item } from "../../api/types";
import type { Drafting } from "../../ui/draft";
import { faultsBy } from "./faults";
import { opsOf, type Row, type Sheet, sheetOf, wrongIn } from "./rows";
import { columnsOf } from "./Sheet";

export type RowFaults = Record<string, Record<string, string>>; // by row and field; "" is of no single row

export interface Typing {
  sheet: Sheet;
  before: Op[];
  ops: Op[];
  trial: Item[];
  after?: Item; // the document as it will be
  approval?: string; // what head office would have to approve
  refusal?: string; // what the node has against it
  faults: RowFaults;
  check: () => boolean; // false if a cell has to be mended first
  place: (error: unknown) => void; // what the node says, at its row
}

interface Asked {
  document: Entity;
  id: string;
  line: Entity;
  currency: string;
  status: string;
  items: Item[];
  draft: Drafting;
  before?: Op[];
}

const none: Op[] = [];

// useLines has the node reckon what the typed lines come to: nothing here knows how to round or to tax.
export function useLines({ document, id, line, currency, status, items, draft, before = none }: Asked): Typing {
  const [faults, setFaults] = useState<RowFaults>({});
  const sheet = sheetOf(items, draft);
  const fields = columnsOf(line);
  const { ops, about } = opsOf({ document: document.name, id, line, currency }, items, draft);
  const bad = new Set(sheet.rows.filter((row) => wrongIn(row, fields).length > 0).map((row) => row.key));
  const sound = ops.filter((_, i) => !bad.has(about[i] ?? ""));
  const asks = before.length + sound.length > 0;
  const trial = useTrial(asks ? [...before, ...sound] : undefined);

  // An order takes goods and credit when it is confirmed: what is lacking then is said before.
  const confirms: Op = { op: "patch", entity: "order", record: id, fields: { status: "confirmed" } };
  const promises = document.name === "order" && ["draft", "open"].includes(status) && items.length + ops.length > 0;
  const confirmed = useTrial(promises ? [...before, ...sound, confirms] : undefined);
  const lacks = [...confirmed.records, ...trial.records].find((r) => r.id === id && r.approval === "waiting");

  const check = () => {
    const wrong = sheet.rows.flatMap((row): [string, Record<string, string>][] => {
      const names = ops.some((_, i) => about[i] === row.key) ? wrongIn(row, fields) : [];
      return names.length ? [[row.key, Object.fromEntries(names.map((name) => [name, wordsFor(row, name)]))]] : [];
    });
    setFaults(Object.fromEntries(wrong));
    const [first] = wrong;
    if (first)
      window.document.querySelector<HTMLElement>(`[data-cell="${first[0]}/${Object.keys(first[1])[0]}"]`)?.focus();
    return !first;
  };
  const place = (error: unknown) => {
    const [, at, field = "product"] = (error instanceof Problem && /^ops\[(\d+)\] ?(\w+)?/.exec(error.item)) || [];
    const row = at === undefined ? undefined : about[Number(at) - before.length];
    if (row) setFaults({ [row]: { [field]: (error as Problem).detail } });
    else setFaults({ "": { "": Object.values(faultsBy(document, error)).join(" ") } });
  };
  return {
    sheet,
    before,
    ops,
    trial: trial.records,
    after: trial.records.find((r) => r.id === id),
    approval: lacks && String(lacks.lacking ?? ""),
    refusal: trial.error instanceof Problem && trial.error.code !== "unreachable" ? trial.error.message : undefined,
    faults,
    check,
    place,
  };
}

const wordsFor = (row: Row, name: string): string =>
  name === "quantity" && !row.typed.quantity
    ? i18n.t("This must be filled in.")
    : name === "discount"
      ? i18n.t("Write a number from 0 to 100.")
      : i18n.t("This is not a number.");
