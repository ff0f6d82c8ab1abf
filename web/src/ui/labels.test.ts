import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import type { Schema } from "../api/types";
import { choiceLabel, localizeSchema } from "./labels";

test("translates built-in labels and keeps custom ones", () => {
  const field = { name: "status", label: "Status", kind: "choice", options: [{ value: "open", label: "Open" }] };
  const schema = {
    version: 1,
    entities: [
      {
        name: "order",
        label: "Order",
        plural: "Orders",
        effective_layout: { list: [], page: [{ label: "Order" }] },
        fields: [field],
      },
      { name: "machine", label: "Machine", plural: "Machines", effective_layout: { list: [], page: [] }, fields: [] },
    ],
  } as unknown as Schema;
  i18n.loadAndActivate({
    locale: "fr",
    messages: { "label/Order": ["Commande"], "label/Orders": ["Commandes"], "choice/Open": ["Ouvert"] },
  });
  const [order, machine] = localizeSchema(schema).entities;
  expect([order?.label, order?.plural, order?.effective_layout.page?.[0]?.label]).toEqual([
    "Commande",
    "Commandes",
    "Commande",
  ]);
  expect(order?.fields.map((f) => [f.label, choiceLabel(f, "open")])).toEqual([["Status", "Ouvert"]]);
  expect(machine?.label).toBe("Machine");
});

test("prefers an entity's own translation of a field label", () => {
  const entity = (name: string) => ({ name, effective_layout: {}, fields: [{ name: "title", label: "Title" }] });
  const schema = { entities: [entity("contact"), entity("article")] } as unknown as Schema;
  i18n.loadAndActivate({ locale: "sk", messages: { "label/Title": ["Názov"], "label/contact/Title": ["Funkcia"] } });
  expect(localizeSchema(schema).entities.map((e) => e.fields[0]?.label)).toEqual(["Funkcia", "Názov"]);
});
