import { i18n } from "@lingui/core";
import { Alert, Box, Button, Skeleton, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useParams } from "@tanstack/react-router";
import { type KeyboardEvent, Suspense, useEffect, useState } from "react";
import { Problem } from "../../api/client";
import { useSession } from "../../api/currentUser";
import { serverText } from "../../api/errorText";
import { queryClient, useEntity, useItem, useSchema } from "../../api/hooks";
import { restoreDeletedRecord } from "../../api/records";
import { useRecordWorkflows } from "../../api/recordWorkflows";
import { useSidebar } from "../../api/sidebar";
import type { Entity, Item, RecordRef } from "../../api/types";
import { recordVisit } from "../../shell/recent";
import { Deferred } from "../../ui/Deferred";
import { useDraft } from "../../ui/draft";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { FormContext } from "../../ui/form/context";
import { billingDocumentOf, isLocked, withLockedFields } from "../../ui/issued";
import { fieldsNamed } from "../../ui/labels";
import { lazy } from "../../ui/lazy";
import { PageHeader } from "../../ui/Panel";
import { titleOf } from "../../ui/title";
import { CustomerFigures } from "./CustomerOverview";
import { lineEntityOf } from "./document";
import { useEditing } from "./editing";
import { Fields } from "./Fields";
import { isCustomer, RecordBody } from "./RecordBody";
import { RecordHeader } from "./RecordHeader";
import css from "./record.module.css";
import { SaveBar } from "./SaveBar";
import { SaveStatus } from "./SaveStatus";

// Loaded lazily, because many record pages never show them.
const DocumentProgress = lazy(() => import("./DocumentProgress").then((m) => ({ default: m.DocumentProgress })));
const loadWorkflows = () => import("../workflows/RecordWorkflows");
const WorkflowButton = lazy(() => loadWorkflows().then((m) => ({ default: m.WorkflowButton })));
const ApprovalBanner = lazy(() => loadWorkflows().then((m) => ({ default: m.ApprovalBanner })));
const RunHistory = lazy(() => loadWorkflows().then((m) => ({ default: m.RunHistory })));
const loadCampaign = () => import("../campaigns/CampaignPanels");
const CampaignActions = lazy(() => loadCampaign().then((m) => ({ default: m.CampaignActions })));
const CampaignPanels = lazy(() => loadCampaign().then((m) => ({ default: m.CampaignPanels })));
const ClaimButton = lazy(() => import("../../ui/ClaimButton").then((m) => ({ default: m.ClaimButton })));
const WinOffer = lazy(() => import("./WinOffer").then((m) => ({ default: m.WinOffer })));
const DealActions = lazy(() => import("./StageBar").then((m) => ({ default: m.DealActions })));
const StageBar = lazy(() => import("./StageBar").then((m) => ({ default: m.StageBar })));
const MissingRecord = lazy(() => import("./MissingRecord").then((m) => ({ default: m.MissingRecord })));
const ReviewCard = lazy(() => import("../reviews/ReviewCard").then((m) => ({ default: m.ReviewCard })));

export function RecordPage() {
  const { entity: name, id } = useParams({ from: "/$entity/$id" });
  const schema = useSchema();
  const entity = useEntity(name);
  const item = useItem(name, id);
  if (schema.data && !entity) return <ErrorAlert error={i18n.t("There is no object named {name}.", { name })} />;
  if (item.error instanceof Problem && item.error.code === "deleted" && entity)
    return <DeletedRecordNotice key={id} entity={entity} id={id} />;
  const inaccessible = item.error instanceof Problem && [403, 404, 410].includes(item.error.status);
  if (item.error && inaccessible)
    return (
      <Suspense>
        <MissingRecord entity={name} id={id} error={item.error} />
      </Suspense>
    );
  if (item.error && !item.data) return <ErrorAlert error={item.error} title={i18n.t("Could not load this record")} />;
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
  const { reviews, error, can_edit: canEdit, can_claim: canClaim, isPending } = useSidebar(definition.name, item.id);
  const editable = lockedDocument ? withLockedFields(definition, lockedDocument) : definition;
  const editing = useEditing(editable, item);
  const { typed } = editing.draft; // stays on screen when the permission to edit is revoked
  const entity = canEdit
    ? editable
    : { ...editable, fields: editable.fields.map((f) => (f.name in typed ? f : { ...f, read_only: true })) };
  const locked = lockedDocument !== undefined;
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
    if ((event.target as Element).closest("form, [role=dialog]")) return; // they handle Enter themselves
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
  const { buttons, runs } = useRecordWorkflows(item);
  const [editingLines, setEditingLines] = useState(false);
  const lineEntity = lineEntityOf(useSchema().data?.entities ?? [], entity.name);
  const [stageField] = entity.name === "opportunity" ? fieldsNamed(entity, ["stage"]) : [];
  const stageProps = stageField && { entity, field: stageField, deal: item, onChange: editing.apply };
  const account =
    entity.name === "account"
      ? { id: item.id, title }
      : ((editing.draft.typed.account ?? item.account) as RecordRef | undefined);
  return (
    <Stack gap="sm" onKeyDown={onKeyDown}>
      <RecordHeader
        {...{ entity, item, title, locked }}
        onEdit={canEdit && !isPending ? () => editing.begin() : undefined}
        status={<SaveStatus item={item} locked={locked} editing={editing} reviews={reviews} />}
        actions={
          <>
            <Suspense>{canClaim && <ClaimButton item={item} />}</Suspense>
            <Suspense>
              {entity.name === "campaign" && canEdit && <CampaignActions campaign={item} />}
              {buttons.map((button) => (
                <WorkflowButton key={button.workflow} item={item} button={button} />
              ))}
            </Suspense>
            {stageProps && <DealActions {...stageProps} />}
          </>
        }
        figures={isCustomer(entity.name) && <CustomerFigures entity={entity.name} id={item.id} title={title} />}
      >
        <Suspense fallback={<Skeleton height={32} />}>
          {stageProps && <StageBar {...stageProps} />}
          {lineEntity && !stageField && (
            <DocumentProgress
              document={entity}
              item={item}
              lineEntity={lineEntity}
              busy={editingLines}
              canEdit={canEdit}
            />
          )}
        </Suspense>
      </RecordHeader>
      <Suspense>
        {entity.name === "quote" && item.status === "closed_accepted" && <WinOffer quote={item.id} />}
        {entity.name === "campaign" && (
          <CampaignPanels entity={entity} campaign={item} canEdit={isPending || error ? undefined : canEdit} />
        )}
        {runs.map((run) => run.state === "approval" && <ApprovalBanner key={run.id} item={item} run={run} />)}
      </Suspense>
      <ErrorAlert error={error} title={i18n.t("Could not load files and conflicts")} />
      {reviews
        .filter((review) => !review.field)
        .map((review) => (
          <Alert key={review.id} color="orange" classNames={{ label: css.title }} title={i18n.t("Needs review")}>
            {review.kind === "collision" || review.remedies ? (
              <Suspense fallback={serverText(review.message)}>
                <ReviewCard item={review} />
              </Suspense>
            ) : (
              serverText(review.message)
            )}
          </Alert>
        ))}
      <Deferred>
        <RecordBody
          {...{ entity, item, title, lineEntity, canEdit }}
          editingAll={editing.all}
          editingLines={editingLines}
          onEditingLines={setEditingLines}
          workflows={<Suspense>{runs.length > 0 && <RunHistory runs={runs} />}</Suspense>}
          details={
            <FormContext value={{ entity: entity.name, account }}>
              <Fields entity={entity} item={item} editing={editing} reviews={reviews} />
            </FormContext>
          }
        />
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
  const unsavedFields = fieldsNamed(entity, Object.keys(useDraft(`${entity.name}/${id}`).typed));
  const restoreRecord = useMutation({
    mutationFn: () => restoreDeletedRecord(entity.name, id),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["item", entity.name, id] }),
  });
  return (
    <>
      <Box mb="md">
        <PageHeader title={entity.label} />
      </Box>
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
