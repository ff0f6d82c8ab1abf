import { createRootRoute, createRoute, createRouter } from "@tanstack/react-router";
import type { ComponentType } from "react";
import { SettingsGuard } from "./shell/SettingsGuard";
import { Shell } from "./shell/Shell";
import { lazy } from "./ui/lazy";

const lazyPage = <Name extends string>(load: () => Promise<Record<NoInfer<Name>, ComponentType>>, name: Name) =>
  lazy<ComponentType>(async () => ({ default: (await load())[name] }));

const root = createRootRoute({ component: Shell });

// Settings pages check the user's privileges before they render.
const settingsParentRoute = createRoute({ getParentRoute: () => root, id: "administration", component: SettingsGuard });

// Each page is a separate chunk, loaded on first use.
const settingsRoutes = [
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin",
    component: lazyPage(() => import("./pages/admin/AdminPage"), "AdminPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/company",
    component: lazyPage(() => import("./pages/company/CompanyPage"), "CompanyPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/rates",
    component: lazyPage(() => import("./pages/company/RatesPage"), "RatesPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/users",
    component: lazyPage(() => import("./pages/users/UsersPage"), "UsersPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/users/$id",
    component: lazyPage(() => import("./pages/users/UserPage"), "UserPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/roles",
    component: lazyPage(() => import("./pages/roles/RolesPage"), "RolesPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/roles/$role",
    component: lazyPage(() => import("./pages/roles/RolePage"), "RolePage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/territories",
    component: lazyPage(() => import("./pages/territories/TerritoriesPage"), "TerritoriesPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/plugins",
    component: lazyPage(() => import("./pages/plugins/PluginsPage"), "PluginsPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/tokens",
    component: lazyPage(() => import("./pages/api-keys/ApiKeysPage"), "ApiKeysPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/workflows",
    component: lazyPage(() => import("./pages/workflows/WorkflowsPage"), "WorkflowsPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/workflows/$name",
    component: lazyPage(() => import("./pages/workflows/WorkflowPage"), "WorkflowPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/webhooks",
    component: lazyPage(() => import("./pages/webhooks/WebhooksPage"), "WebhooksPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/phone",
    component: lazyPage(() => import("./pages/inbound/PhoneLinesPage"), "PhoneLinesPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/forms",
    component: lazyPage(() => import("./pages/inbound/WebFormsPage"), "WebFormsPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/export",
    component: lazyPage(() => import("./pages/export/ExportPage"), "ExportPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/refusals",
    component: lazyPage(() => import("./pages/inbound/RefusalsPage"), "RefusalsPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/email",
    component: lazyPage(() => import("./pages/company/MailServerPage"), "MailServerPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/mirror",
    component: lazyPage(() => import("./pages/company/MirrorPage"), "MirrorPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/mailboxes",
    component: lazyPage(() => import("./pages/mailboxes/MailboxesPage"), "MailboxesPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/jobs",
    component: lazyPage(() => import("./pages/jobs/JobsPage"), "JobsPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/audit",
    component: lazyPage(() => import("./pages/audit/AuditPage"), "AuditPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/break-glass",
    component: lazyPage(() => import("./pages/break-glass/BreakGlassPage"), "BreakGlassPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/privacy",
    component: lazyPage(() => import("./pages/privacy/PrivacyPage"), "PrivacyPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/entities",
    component: lazyPage(() => import("./pages/design/EntitiesPage"), "EntitiesPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/entities/$entity",
    component: lazyPage(() => import("./pages/design/EntityPage"), "EntityPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/rules",
    component: lazyPage(() => import("./pages/design/RulesPage"), "RulesPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/pipelines",
    component: lazyPage(() => import("./pages/design/PipelinesPage"), "PipelinesPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/taxes",
    component: lazyPage(() => import("./pages/taxes/TaxesPage"), "TaxesPage"),
  }),
  createRoute({
    getParentRoute: () => settingsParentRoute,
    path: "/admin/series",
    component: lazyPage(() => import("./pages/design/SequencesPage"), "SequencesPage"),
  }),
];

const pageRoutes = [
  ...(import.meta.env.DEV
    ? [
        createRoute({
          getParentRoute: () => root,
          path: "/gallery",
          component: lazyPage(() => import("./pages/gallery/GalleryPage"), "GalleryPage"),
        }),
      ]
    : []),
  createRoute({
    getParentRoute: () => root,
    path: "/",
    component: lazyPage(() => import("./pages/home/HomePage"), "HomePage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/reviews",
    component: lazyPage(() => import("./pages/reviews/ReviewsPage"), "ReviewsPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/fleet",
    component: lazyPage(() => import("./pages/fleet/FleetPage"), "FleetPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/dashboards",
    component: lazyPage(() => import("./pages/dashboards/DashboardPage"), "DashboardPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/dashboards/$id",
    component: lazyPage(() => import("./pages/dashboards/DashboardPage"), "DashboardPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/reports",
    component: lazyPage(() => import("./pages/reports/ReportsPage"), "ReportsPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/reports/$id",
    component: lazyPage(() => import("./pages/reports/ReportPage"), "ReportPage"),
  }),
  ...["/insights", "/insights/$tab"].map((path) =>
    createRoute({
      getParentRoute: () => root,
      path,
      component: lazyPage(() => import("./pages/insights/InsightsPage"), "InsightsPage"),
    }),
  ),
  createRoute({
    getParentRoute: () => root,
    path: "/emails",
    component: lazyPage(() => import("./pages/email/InboxPage"), "InboxPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/desk",
    component: lazyPage(() => import("./pages/desk/DeskPage"), "DeskPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/call",
    component: lazyPage(() => import("./pages/call/CallPage"), "CallPage"),
  }),
  ...["/message_template/new", "/message_template/$id"].map((path) =>
    createRoute({
      getParentRoute: () => root,
      path,
      component: lazyPage(() => import("./pages/templates/TemplatePage"), "TemplatePage"),
    }),
  ),
  ...["/quote/new", "/order/new"].map((path) =>
    createRoute({
      getParentRoute: () => root,
      path,
      component: lazyPage(() => import("./pages/record/NewDocument"), "NewDocument"),
    }),
  ),
  createRoute({
    getParentRoute: () => root,
    path: "/agenda",
    component: lazyPage(() => import("./pages/calendar/CalendarPage"), "CalendarPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/import",
    component: lazyPage(() => import("./pages/import/ImportPage"), "ImportPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/import/$id",
    component: lazyPage(() => import("./pages/import/JobPage"), "JobPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/$entity",
    component: lazyPage(() => import("./pages/list/ListPage"), "ListPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/$entity/new",
    component: lazyPage(() => import("./pages/record/NewPage"), "NewPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/$entity/$id",
    component: lazyPage(() => import("./pages/record/RecordPage"), "RecordPage"),
  }),
];

export const router = createRouter({
  routeTree: root.addChildren([...pageRoutes, settingsParentRoute.addChildren(settingsRoutes)]),
  basepath: "/app",
  defaultPreload: "intent",
});

declare module "@tanstack/react-router" {
  interface Register {
    router: typeof router;
  }
}
