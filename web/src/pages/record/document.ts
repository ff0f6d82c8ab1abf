import type { Entity } from "../../api/types";

// lineOf is the entity whose records are the lines of a document.
export const lineOf = (entities: Entity[], document: string): Entity | undefined =>
  entities.find((e) => e.owned && e.parent === document && e.name === `${document}_line`);
