import { i18n } from "@lingui/core";
import type { ComponentType } from "react";
import { lazy } from "../../ui/lazy";

// An InsightTab is the page at /insights/{id}.
interface InsightTab {
  id: string;
  label: () => string;
  needs: string[]; // the entities or fields that the user must be able to read; {sale} is order or invoice
  ownPeriod?: boolean; // the as-of date does not apply
  Content: ComponentType; // loaded with lazy
}

// The tabs, in order: sales, customers, products, models, then reference tables.
export const tabs: InsightTab[] = [
  { id: "forecast", label: () => i18n.t("Forecast"), needs: ["{sale}"], Content: lazy(() => import("./ForecastTab")) },
  {
    id: "funnel",
    label: () => i18n.t("Funnel"),
    needs: ["opportunity", "stage_change", "pipeline", "stage"],
    Content: lazy(() => import("./FunnelTab")),
  },
  {
    id: "targets",
    label: () => i18n.t("Targets"),
    needs: ["opportunity.amount", "sales_target"],
    ownPeriod: true,
    Content: lazy(() => import("./TargetsTab")),
  },
  { id: "trends", label: () => i18n.t("Trends"), needs: ["{sale}.total"], Content: lazy(() => import("./TrendsTab")) },
  {
    id: "receivables",
    label: () => i18n.t("Receivables"),
    needs: ["invoice.balance", "payment.amount", "credit_note.total"],
    Content: lazy(() => import("./ReceivablesTab")),
  },
  {
    id: "segments",
    label: () => i18n.t("Segments"),
    needs: ["account", "{sale}"],
    Content: lazy(() => import("./SegmentsTab")),
  },
  {
    id: "customer-value",
    label: () => i18n.t("Customer value"),
    needs: ["account", "{sale}"],
    Content: lazy(() => import("./CustomerValueTab")),
  },
  {
    id: "cross-sell",
    label: () => i18n.t("Cross-sell"),
    needs: ["{sale}", "{sale}_line", "product"],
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
