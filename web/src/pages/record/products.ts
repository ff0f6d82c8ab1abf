import { fetchPage } from "../../api/client";
import type { Entity, Item } from "../../api/types";

const textsPerRequest = 20; // a filter has at most 8 KiB

// fetchProducts returns the products that have one of the texts in one of the fields. A code may also be in upper case.
// entity is undefined if the user cannot see products.
export async function fetchProducts(entity: Entity | undefined, fields: string[], texts: string[]): Promise<Item[]> {
  const searched = entity?.fields.filter((f) => fields.includes(f.name) && !f.retired) ?? [];
  const left = texts.filter(Boolean);
  const found: Item[] = [];
  while (left.length > 0) {
    const batch = left.splice(0, textsPerRequest);
    const conditions = searched.flatMap((f) => {
      const variants = new Set(f.name === "code" ? [...batch, ...batch.map((text) => text.toUpperCase())] : batch);
      // A filter with a text that is too long for its field is invalid.
      const values = [...variants].filter((text) => new TextEncoder().encode(text).length <= (f.max ?? 255));
      return values.length > 0 ? [`${f.name} in ${JSON.stringify(values)}`] : [];
    });
    if (conditions.length === 0) continue;
    const page = await fetchPage("product", { filter: conditions.join(" || "), fields: "code,name", limit: 500 });
    found.push(...page.items);
  }
  return found;
}
