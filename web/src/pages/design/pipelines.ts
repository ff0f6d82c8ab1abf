import { i18n } from "@lingui/core";
import { fetchPage } from "../../api/client";
import { massUpdate } from "../../api/mass";
import { etagOf, mutate, newID, type Op } from "../../api/records";
import type { Item } from "../../api/types";
import { invalidNumberMessage, localizeDecimal, parseNumber } from "../../ui/inputValue";
import { settingName } from "../../ui/labels";

// A StageDraft is a row of the pipeline editor.
export interface StageDraft {
  id: string;
  name: string;
  probability: number | string;
  forecast_category: string | null;
  result: string;
}

export const toDraft = (item: Item): StageDraft => ({
  id: item.id,
  name: settingName(item.name),
  probability: localizeDecimal(String(Number(item.probability ?? 0))),
  forecast_category: (item.forecast_category as string) ?? defaultCategories[String(item.result)] ?? null,
  result: String(item.result),
});

export const defaultCategories: Record<string, string> = { open: "Pipeline", won: "Closed", lost: "Omitted" };

export const newStage = (name = "", result = "open", probability = 0): StageDraft => ({
  id: newID(),
  name,
  probability,
  forecast_category: defaultCategories[result] ?? null,
  result,
});

const opOn = (op: Op["op"], item: Item): Op => ({
  op,
  entity: String(item.entity),
  record: item.id,
  etag: etagOf(item),
});

// nameToSave keeps a built-in name that the user has only seen translated, so that others still see their language.
const nameToSave = (shown: string, saved?: Item) =>
  saved && shown === settingName(saved.name) ? String(saved.name) : shown;

const stageOps = (pipeline: string, drafts: StageDraft[], saved: Item[]) =>
  drafts.map(({ id, probability, ...values }, i): Op => {
    const original = saved.find((s) => s.id === id);
    const name = nameToSave(values.name, original);
    const percent = parseNumber(String(probability || 0));
    if (percent === undefined) throw new Error(`${values.name}: ${invalidNumberMessage()}`);
    const fields = { ...values, name, probability: percent, position: i + 1 };
    return original
      ? { ...opOn("patch", original), fields }
      : { op: "create", entity: "stage", record: id, fields: { ...fields, pipeline } };
  });

// starterStages are proposed for a new pipeline. They are not saved before the user has named them.
export const starterStages = () => [
  newStage(settingName("Prospecting"), "open", 10),
  newStage(settingName("Closed Won"), "won", 100),
  newStage(settingName("Closed Lost"), "lost"),
];

// losesName reports whether another stage takes a current or former name of a saved one.
export function losesName(stage: Item, saved: Item[], drafts: StageDraft[]) {
  const names = `${stage.name}\n${stage.former_names ?? stage.name}`.toLowerCase().split("\n");
  const isRenamed = (d: StageDraft) => d.name !== settingName(saved.find((s) => s.id === d.id)?.name ?? "");
  return drafts.some((d) => d.id !== stage.id && isRenamed(d) && names.includes(d.name.trim().toLowerCase()));
}

// dealsIn returns the filter for the opportunities in a stage or pipeline.
const dealsIn = (item: Item) => `${item.entity} == "${item.id}"`;

export const hasDeals = async (item: Item) =>
  (await fetchPage("opportunity", { filter: dealsIn(item), fields: "id", limit: 1 })).items.length > 0;

// moveAndDelete deletes a stage or pipeline, after moving its opportunities to the one with the ID target.
export async function moveAndDelete(item: Item, target?: string | null) {
  if (target && (await hasDeals(item))) {
    const name = i18n.t("Delete {name}", { name: String(item.name) });
    const deals = { entity: "opportunity", filter: dealsIn(item) };
    const result = await massUpdate(deals, name, { [String(item.entity)]: target }, () => {});
    if (result.failed > 0) throw new Error(result.reason);
  }
  // The successor receives what offline branches have put in the stage.
  const successor =
    target && item.entity === "stage" ? [{ ...opOn("patch", item), fields: { successor: target } }] : [];
  await mutate(
    "pipeline.shape",
    [...successor, opOn("delete", item)].map((op) => ({ ...op, etag: undefined })),
  );
}

// savePipeline replaces the saved stages with the drafts. targets has, by removed stage, the stage that gets its
// opportunities. Those stages are deleted last, because their target may be new.
export async function savePipeline(
  pipeline: Item,
  name: string,
  saved: Item[],
  drafts: StageDraft[],
  targets: Record<string, string | null>,
) {
  const removed = saved.filter((s) => !drafts.some((draft) => draft.id === s.id));
  await mutate("pipeline.shape", [
    { ...opOn("patch", pipeline), fields: { name: nameToSave(name, pipeline) } },
    ...removed.filter((s) => !targets[s.id]).map((s) => opOn("delete", s)),
    ...removed
      .filter((s) => targets[s.id] && losesName(s, saved, drafts))
      .map((s) => ({ ...opOn("patch", s), fields: { name: `${s.name} (2)` } })),
    ...stageOps(pipeline.id, drafts, saved),
  ]);
  for (const stage of removed.filter((s) => targets[s.id])) await moveAndDelete(stage, targets[stage.id]);
}
