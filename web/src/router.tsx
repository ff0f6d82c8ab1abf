import { createRootRoute, createRoute, createRouter } from "@tanstack/react-router";
import type { ComponentType } from "react";
import { Duty } from "./shell/Duty";
import { Shell } from "./shell/Shell";
import { lazy } from "./ui/lazy";

const page = <Name extends string>(load: () => Promise<Record<NoInfer<Name>, ComponentType>>, name: Name) =>
  lazy<ComponentType>(async () => ({ default: (await load())[name] }));

const root = createRootRoute({ component: Shell });

// What is for administrators asks first whether it is for who is signed in.
const admin = createRoute({ getParentRoute: () => root, id: "administration", component: Duty });

// Each page is a chunk of its own, loaded when it is first opened.
const duties = [
  createRoute({
    getParentRoute: () => admin,
    path: "/admin",
    component: page(() => import("./pages/admin/AdminPage"), "AdminPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/users",
    component: page(() => import("./pages/users/UsersPage"), "UsersPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/users/$id",
    component: page(() => import("./pages/users/UserPage"), "UserPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/roles",
    component: page(() => import("./pages/roles/RolesPage"), "RolesPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/roles/$role",
    component: page(() => import("./pages/roles/RolePage"), "RolePage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/territories",
    component: page(() => import("./pages/territories/TerritoriesPage"), "TerritoriesPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/tokens",
    component: page(() => import("./pages/tokens/TokensPage"), "TokensPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/audit",
    component: page(() => import("./pages/audit/AuditPage"), "AuditPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/emergencies",
    component: page(() => import("./pages/emergencies/EmergenciesPage"), "EmergenciesPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/privacy",
    component: page(() => import("./pages/privacy/PrivacyPage"), "PrivacyPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/entities",
    component: page(() => import("./pages/design/EntitiesPage"), "EntitiesPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/entities/$entity",
    component: page(() => import("./pages/design/EntityPage"), "EntityPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/rules",
    component: page(() => import("./pages/design/RulesPage"), "RulesPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/pipelines",
    component: page(() => import("./pages/design/PipelinesPage"), "PipelinesPage"),
  }),
  createRoute({
    getParentRoute: () => admin,
    path: "/admin/series",
    component: page(() => import("./pages/design/SeriesPage"), "SeriesPage"),
  }),
];

const pages = [
  createRoute({
    getParentRoute: () => root,
    path: "/",
    component: page(() => import("./pages/home/HomePage"), "HomePage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/attention",
    component: page(() => import("./pages/attention/AttentionPage"), "AttentionPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/fleet",
    component: page(() => import("./pages/fleet/FleetPage"), "FleetPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/dashboards",
    component: page(() => import("./pages/dashboards/DashboardPage"), "DashboardPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/dashboards/$id",
    component: page(() => import("./pages/dashboards/DashboardPage"), "DashboardPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/reports",
    component: page(() => import("./pages/reports/ReportsPage"), "ReportsPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/reports/$id",
    component: page(() => import("./pages/reports/ReportPage"), "ReportPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/desk",
    component: page(() => import("./pages/desk/DeskPage"), "DeskPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/call",
    component: page(() => import("./pages/call/CallPage"), "CallPage"),
  }),
  ...["/quote/new", "/order/new"].map((path) =>
    createRoute({
      getParentRoute: () => root,
      path,
      component: page(() => import("./pages/record/NewDocument"), "NewDocument"),
    }),
  ),
  createRoute({
    getParentRoute: () => root,
    path: "/$entity/$id/paper",
    component: page(() => import("./pages/paper/PaperPage"), "PaperPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/agenda",
    component: page(() => import("./pages/agenda/AgendaPage"), "AgendaPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/import",
    component: page(() => import("./pages/import/ImportPage"), "ImportPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/import/$id",
    component: page(() => import("./pages/import/JobPage"), "JobPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/$entity",
    component: page(() => import("./pages/list/ListPage"), "ListPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/$entity/new",
    component: page(() => import("./pages/record/NewPage"), "NewPage"),
  }),
  createRoute({
    getParentRoute: () => root,
    path: "/$entity/$id",
    component: page(() => import("./pages/record/RecordPage"), "RecordPage"),
  }),
];

export const router = createRouter({
  routeTree: root.addChildren([...pages, admin.addChildren(duties)]),
  basepath: "/app",
  defaultPreload: "intent",
});

declare module "@tanstack/react-router" {
  interface Register {
    router: typeof router;
  }
}
