import type { Entity } from "../../api/types";

// lineEntityOf returns the entity that holds the lines of a document entity.
export const lineEntityOf = (entities: Entity[], document: string): Entity | undefined =>
  entities.find((e) => e.owned && e.parent === document && e.name === `${document}_line`);
