import type { ComponentType } from "react";

// An InsightTab is the page at /insights/{id}.
export interface InsightTab {
  id: string;
  label: () => string;
  needs: string[]; // the entities that the user must be able to read
  Content: ComponentType; // loaded with lazy
}

// The tabs, in order: sales, customers, products, then models.
export const tabs: InsightTab[] = [];
