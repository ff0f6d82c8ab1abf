import { i18n } from "@lingui/core";
import { Paper, Skeleton } from "@mantine/core";
import { type ReactNode, Suspense, useState } from "react";
import { useEntity } from "../../api/hooks";
import { useInstalledPlugins } from "../../api/plugins";
import type { Entity, Item } from "../../api/types";
import { lazy } from "../../ui/lazy";
import { RowsSkeleton, Tab, TabBar } from "../../ui/Panel";
import { CustomerRelations, CustomerTimeline } from "./CustomerOverview";
import { isMessage, timelineEntities } from "./events";
import { RecordTimeline } from "./RecordTimeline";
import { Related } from "./Related";
import css from "./record.module.css";

// Loaded lazily, because many record pages never show them, or not on the first screen.
const Files = lazy(() => import("./Files").then((m) => ({ default: m.Files })));
const Lines = lazy(() => import("./Lines").then((m) => ({ default: m.Lines })));
const PluginPanels = lazy(() => import("./PluginPanels").then((m) => ({ default: m.PluginPanels })));
const CustomerPanel = lazy(() => import("../insights/CustomerPanel"));
const ScorePanel = lazy(() => import("../insights/ScorePanel"));
const AccountSuggestions = lazy(() => import("./Suggestions").then((m) => ({ default: m.AccountSuggestions })));
const Thread = lazy(() => import("../email/Thread").then((m) => ({ default: m.Thread })));
const Candidates = lazy(() => import("./Candidates").then((m) => ({ default: m.Candidates })));
const History = lazy(() => import("./History").then((m) => ({ default: m.History })));
const CaseDetail = lazy(() => import("../desk/CaseDetail").then((m) => ({ default: m.CaseDetail })));

export const isCustomer = (entity: string) => entity === "account" || entity === "contact";

// The related entities that a customer's page shows in panels of their own.
const customerRelations = ["contact", "opportunity", "order", "invoice", "case", "feedback"];

interface Props {
  entity: Entity;
  item: Item;
  title: string;
  lineEntity?: Entity;
  details: ReactNode; // the record's fields
  workflows: ReactNode; // the run history
  canEdit: boolean;
  editingAll: boolean;
  editingLines: boolean;
  onEditingLines: (editing: boolean) => void;
}

// RecordBody arranges a record page around what the record is for: the timeline of a customer or an opportunity,
// the lines of a document, and otherwise the details.
export function RecordBody({
  entity,
  item,
  title,
  lineEntity,
  details,
  workflows,
  canEdit,
  editingAll,
  editingLines,
  onEditingLines,
}: Props) {
  const { name } = entity;
  const seesActivities = useEntity("activity") !== undefined;
  const hasTimeline = timelineEntities.has(name) && (seesActivities || isCustomer(name));
  const hasThread = name === "activity" && isMessage(item);
  const [tab, setTab] = useState(name === "case" ? "conversation" : hasTimeline ? "timeline" : "history");
  const focus = lineEntity && name !== "opportunity" ? "lines" : hasTimeline || hasThread ? "timeline" : "details";
  const customer = isCustomer(name) && ({ entity: name, id: item.id, title } as const);
  const shownElsewhere = new Set([
    lineEntity?.name ?? "",
    "stage_change",
    "message",
    ...(hasTimeline ? ["activity"] : []),
    ...(customer ? customerRelations : []),
  ]);
  const { data: installed = [] } = useInstalledPlugins();
  const plugins = installed.filter((p) => p.enabled && [...p.actions, ...p.panels].some((f) => f.entity === name));
  const lines = lineEntity && (
    <Suspense fallback={<Skeleton height={160} />}>
      <Lines document={entity} item={item} lineEntity={lineEntity} canEdit={canEdit} onEditing={onEditingLines} />
    </Suspense>
  );
  const files = (
    <Suspense fallback={<RowsSkeleton />}>
      <Files entity={name} id={item.id} />
    </Suspense>
  );
  return (
    <div className={css.body} data-focus={editingLines ? "lines" : focus} data-editing={editingAll || undefined}>
      <div className={css.main}>
        <Suspense>
          {(name === "case" || (name === "activity" && !hasThread)) && <Candidates entity={name} item={item} />}
        </Suspense>
        {name === "case" && files}
        {focus === "details" && details}
        {focus === "lines" && lines}
        <Suspense>{hasThread && <Thread item={item} title={i18n.t("Conversation")} />}</Suspense>
        <Paper withBorder radius="lg" className={css.activity}>
          <TabBar label={i18n.t("Activity")}>
            {name === "case" && (
              <Tab active={tab === "conversation"} onClick={() => setTab("conversation")}>
                {i18n.t("Conversation")}
              </Tab>
            )}
            {hasTimeline && (
              <Tab active={tab === "timeline"} onClick={() => setTab("timeline")}>
                {i18n.t("Timeline")}
              </Tab>
            )}
            <Tab active={tab === "history"} onClick={() => setTab("history")}>
              {i18n.t("History")}
            </Tab>
          </TabBar>
          <Suspense fallback={<RowsSkeleton />}>
            {tab === "conversation" && <CaseDetail key={item.id} id={item.id} embedded />}
            {tab === "history" && <History entity={entity} id={item.id} />}
            {tab === "timeline" &&
              (customer ? (
                <CustomerTimeline {...customer} />
              ) : (
                hasTimeline && <RecordTimeline entity={name} id={item.id} />
              ))}
          </Suspense>
        </Paper>
        {focus === "timeline" && lines}
      </div>
      {focus !== "details" && <div className={css.details}>{details}</div>}
      <div className={css.related}>
        {customer && <CustomerRelations {...customer} />}
        <Suspense>{name === "account" && <CustomerPanel id={item.id} />}</Suspense>
        <Suspense>{(name === "lead" || name === "opportunity") && <ScorePanel entity={name} item={item} />}</Suspense>
        <Suspense>
          {plugins.length > 0 && (
            <PluginPanels plugins={plugins} entity={name} id={item.id} lineEntity={lineEntity?.name} />
          )}
        </Suspense>
        {workflows}
        <Suspense>{name === "account" && <AccountSuggestions account={item.id} />}</Suspense>
        <Related entity={entity} id={item.id} title={title} exclude={shownElsewhere} />
        {name !== "case" && files}
      </div>
    </div>
  );
}
