import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import type { Schema } from "../api/types";
import { choiceOf, spoken } from "./labels";

test("stock labels are translated, those of the company stay", () => {
  const field = { name: "status", label: "Status", kind: "choice", options: [{ value: "open", label: "Open" }] };
  const schema = {
    version: 1,
    entities: [
      {
        name: "order",
        label: "Order",
        plural: "Orders",
        shown: { list: [], page: [{ label: "Order" }] },
        fields: [field],
      },
      { name: "machine", label: "Machine", plural: "Machines", shown: { list: [], page: [] }, fields: [] },
    ],
  } as unknown as Schema;
  i18n.loadAndActivate({
    locale: "fr",
    messages: { "label/Order": ["Commande"], "label/Orders": ["Commandes"], "choice/Open": ["Ouvert"] },
  });
  const [order, machine] = spoken(schema).entities;
  expect([order?.label, order?.plural, order?.shown.page?.[0]?.label]).toEqual(["Commande", "Commandes", "Commande"]);
  expect(order?.fields.map((f) => [f.label, choiceOf(f, "open")])).toEqual([["Status", "Ouvert"]]);
  expect(machine?.label).toBe("Machine");
});
