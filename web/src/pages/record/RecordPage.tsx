import { i18n } from "@lingui/core";
import { Alert, Button, Grid, Skeleton, Stack, Tabs, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useParams } from "@tanstack/react-router";
import { type KeyboardEvent, Suspense, useEffect } from "react";
import { Problem } from "../../api/client";
import { useSession } from "../../api/currentUser";
import { queryClient, useEntity, useItem, useSchema } from "../../api/hooks";
import { restoreDeletedRecord } from "../../api/records";
import { useSidebar } from "../../api/sidebar";
import type { Entity, Item } from "../../api/types";
import { recordVisit } from "../../shell/recent";
import { Deferred } from "../../ui/Deferred";
import { useDraft } from "../../ui/draft";
import { billingDocumentOf, isLocked, withLockedFields } from "../../ui/issued";
import { lazy } from "../../ui/lazy";
import { titleOf } from "../../ui/title";
import { CustomerOverview } from "./CustomerOverview";
import { lineEntityOf } from "./document";
import { useEditing } from "./editing";
import { Fields, fieldsOf } from "./Fields";
import { Files } from "./Files";
import { PortalInvite, PortalMessages } from "./Portal";
import { RecordHeader } from "./RecordHeader";
import { RecordTimeline, timelineEntities } from "./RecordTimeline";
import { Related } from "./Related";
import css from "./record.module.css";
import { SaveBar } from "./SaveBar";
import { SaveStatus } from "./SaveStatus";

// Loaded lazily, because many record pages never show them.
const Lines = lazy(() => import("./Lines").then((m) => ({ default: m.Lines })));
const History = lazy(() => import("./History").then((m) => ({ default: m.History })));
const ReviewCard = lazy(() => import("../reviews/ReviewCard").then((m) => ({ default: m.ReviewCard })));

const entitiesShownInOverview = new Set(["contact", "opportunity", "order", "invoice", "case", "feedback", "activity"]);

export function RecordPage() {
  const { entity: name = "", id = "" } = useParams({ strict: false });
  const schema = useSchema();
  const entity = useEntity(name);
  const item = useItem(name, id);
  if (schema.data && !entity) return <Alert color="red">{i18n.t("There is no object named {name}.", { name })}</Alert>;
  if (item.error instanceof Problem && item.error.code === "deleted" && entity)
    return <DeletedRecordNotice key={id} entity={entity} id={id} />;
  const inaccessible = item.error instanceof Problem && [403, 404, 410].includes(item.error.status);
  if (item.error && (inaccessible || !item.data))
    return (
      <Alert color="red" title={i18n.t("Could not load this record")}>
        {item.error.message}
      </Alert>
    );
  if (!entity || !item.data) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  return <RecordView key={id} entity={entity} item={item.data} />;
}

// useLockedDocument returns the issued or void document that the record is, or is a line of.
function useLockedDocument(entity: string, item: Item): Item | undefined {
  const name = billingDocumentOf(entity);
  const link = name === entity ? undefined : (item[name] as string | { id: string } | undefined);
  const parent = useItem(name, typeof link === "string" ? link : (link?.id ?? "")).data;
  const candidate = name === entity ? item : parent;
  return name && isLocked(name, candidate) ? candidate : undefined;
}

function RecordView({ entity: definition, item }: { entity: Entity; item: Item }) {
  const lockedDocument = useLockedDocument(definition.name, item);
  const entity = lockedDocument ? withLockedFields(definition, lockedDocument) : definition;
  const locked = lockedDocument !== undefined;
  const editing = useEditing(entity, item);
  const { reviews, error } = useSidebar(entity.name, item.id);
  const title = titleOf(entity, item) || entity.label;
  useEffect(() => {
    document.title = `${title} · Tradepost`;
  }, [title]);
  const actor = useSession().data?.actor;
  useEffect(() => {
    if (actor) recordVisit(actor, { entity: entity.name, id: item.id, title });
  }, [actor, entity.name, item.id, title]);
  const isEditing = editing.all || Object.keys(editing.draft.typed).length > 0;
  const onKeyDown = (event: KeyboardEvent) => {
    const inPlainInput =
      event.target instanceof HTMLInputElement && event.target.getAttribute("aria-haspopup") === null;
    if (
      event.key === "Enter" &&
      (event.ctrlKey || event.metaKey || (inPlainInput && !editing.all)) &&
      !event.defaultPrevented
    ) {
      event.preventDefault();
      editing.save();
    }
  };
  const fieldSections = <Fields entity={entity} item={item} editing={editing} reviews={reviews} />;
  const lineEntity = lineEntityOf(useSchema().data?.entities ?? [], entity.name);
  const customerEntity = (entity.name === "account" || entity.name === "contact") && entity.name;
  const excludedEntities = customerEntity ? entitiesShownInOverview : new Set([lineEntity?.name ?? ""]);
  const customerOverview = customerEntity && <CustomerOverview entity={customerEntity} id={item.id} title={title} />;
  return (
    <Stack gap="md" onKeyDown={onKeyDown}>
      <RecordHeader entity={entity} item={item} title={title} locked={locked} onEdit={() => editing.begin()} />
      <SaveStatus item={item} locked={locked} editing={editing} reviews={reviews} />
      {error && (
        <Alert color="red" title={i18n.t("Could not load files and conflicts")}>
          {error.message}
        </Alert>
      )}
      {entity.name === "contact" && <PortalInvite id={item.id} />}
      {entity.name === "case" && <PortalMessages id={item.id} />}
      {reviews
        .filter((review) => !review.field)
        .map((review) => (
          <Alert key={review.id} color="orange" classNames={{ label: css.title }} title={i18n.t("Needs review")}>
            {review.kind === "collision" || review.remedies ? (
              <Suspense fallback={review.message}>
                <ReviewCard item={review} similar={[]} />
              </Suspense>
            ) : (
              review.message
            )}
          </Alert>
        ))}
      {lineEntity && (
        <Suspense fallback={<Skeleton height={160} />}>
          <Lines document={entity} item={item} lineEntity={lineEntity} />
        </Suspense>
      )}
      <Deferred>
        <Grid>
          <Grid.Col span={{ base: 12, lg: 7 }}>
            <Stack gap="md">
              {customerOverview || fieldSections}
              {timelineEntities.has(entity.name) && <RecordTimeline entity={entity.name} id={item.id} />}
              <Files entity={entity.name} id={item.id} />
            </Stack>
          </Grid.Col>
          <Grid.Col span={{ base: 12, lg: 5 }}>
            <Stack gap="md">
              {customerOverview && fieldSections}
              <Tabs defaultValue="related" keepMounted={false}>
                <Tabs.List mb="sm">
                  <Tabs.Tab value="related">{i18n.t("Related")}</Tabs.Tab>
                  <Tabs.Tab value="history">{i18n.t("History")}</Tabs.Tab>
                </Tabs.List>
                <Tabs.Panel value="related">
                  <Related entity={entity} id={item.id} title={title} exclude={excludedEntities} />
                </Tabs.Panel>
                <Tabs.Panel value="history">
                  <Suspense>
                    <History entity={entity} id={item.id} />
                  </Suspense>
                </Tabs.Panel>
              </Tabs>
            </Stack>
          </Grid.Col>
        </Grid>
      </Deferred>
      {isEditing && (
        <SaveBar
          onSave={editing.save}
          onDiscard={() => editing.end()}
          saving={editing.saving}
          draftStored={editing.draft.persisted}
          error={editing.errors[""]}
        />
      )}
    </Stack>
  );
}

function DeletedRecordNotice({ entity, id }: { entity: Entity; id: string }) {
  const unsavedFields = fieldsOf(entity, Object.keys(useDraft(`${entity.name}/${id}`).typed));
  const restoreRecord = useMutation({
    mutationFn: () => restoreDeletedRecord(entity.name, id),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["item", entity.name, id] }),
  });
  return (
    <>
      <Title order={1} mb="md">
        {entity.label}
      </Title>
      <Alert title={i18n.t("This record was deleted")} role="status">
        <Text size="sm" mb="sm">
          {i18n.t("You can restore it and its related records within 60 days of deletion.")}
        </Text>
        {unsavedFields.length > 0 && (
          <Text size="sm" mb="sm">
            {i18n.t("Restore the record to recover your unsaved changes to {fields}.", {
              fields: unsavedFields.map((f) => f.label).join(", "),
            })}
          </Text>
        )}
        <Button onClick={() => restoreRecord.mutate()} loading={restoreRecord.isPending}>
          {i18n.t("Undo")}
        </Button>
        {restoreRecord.error && <Text c="red">{restoreRecord.error.message}</Text>}
      </Alert>
    </>
  );
}
