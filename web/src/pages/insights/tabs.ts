import { i18n } from "@lingui/core";
import type { ComponentType } from "react";
import { lazy } from "../../ui/lazy";

// An InsightTab is the page at /insights/{id}.
export interface InsightTab {
  id: string;
  label: () => string;
  needs: string[]; // the entities, or fields such as "order.total", that the user must be able to read
  Content: ComponentType; // loaded with lazy
}

// The tabs, in order: sales, customers, products, models, then reference tables.
export const tabs: InsightTab[] = [
  { id: "forecast", label: () => i18n.t("Forecast"), needs: ["order"], Content: lazy(() => import("./ForecastTab")) },
  {
    id: "funnel",
    label: () => i18n.t("Funnel"),
    needs: ["opportunity", "stage_change", "pipeline", "stage"],
    Content: lazy(() => import("./FunnelTab")),
  },
  { id: "trends", label: () => i18n.t("Trends"), needs: ["order.total"], Content: lazy(() => import("./TrendsTab")) },
  {
    id: "segments",
    label: () => i18n.t("Segments"),
    needs: ["account", "order"],
    Content: lazy(() => import("./SegmentsTab")),
  },
  {
    id: "customer-value",
    label: () => i18n.t("Customer value"),
    needs: ["account", "order"],
    Content: lazy(() => import("./CustomerValueTab")),
  },
  {
    id: "cross-sell",
    label: () => i18n.t("Cross-sell"),
    needs: ["order", "order_line", "product"],
    Content: lazy(() => import("./CrossSellTab").then((m) => ({ default: m.CrossSellTab }))),
  },
  {
    id: "scoring",
    label: () => i18n.t("Scoring"),
    needs: ["opportunity"],
    Content: lazy(() => import("./ScoringTab")),
  },
  { id: "models", label: () => i18n.t("Models"), needs: ["account"], Content: lazy(() => import("./ModelsTab")) },
  {
    id: "reference-tables",
    label: () => i18n.t("Reference tables"),
    needs: ["account"],
    Content: lazy(() => import("./ReferenceTables").then((m) => ({ default: m.ReferenceTables }))),
  },
];
