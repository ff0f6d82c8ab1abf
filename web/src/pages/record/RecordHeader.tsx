import { i18n } from "@lingui/core";
import { ActionIcon, Button, Group, Menu, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, Suspense, useState } from "react";
import { useBookmarked } from "../../api/bookmarks";
import { useCanCreate } from "../../api/currentUser";
import { downloadPdf } from "../../api/download";
import { queryClient, useEntity } from "../../api/hooks";
import { etagOf, removeRecord } from "../../api/records";
import { useSidebar } from "../../api/sidebar";
import type { Entity, Item } from "../../api/types";
import { firstCustomId } from "../../shell/menu";
import { Avatar } from "../../ui/Avatar";
import { FieldValue, hasValue } from "../../ui/FieldValue";
import { Icon } from "../../ui/Icon";
import { colon, fieldsNamed } from "../../ui/labels";
import { lazy } from "../../ui/lazy";
import { AnchorLink, ButtonLink } from "../../ui/links";
import { statusField } from "../../ui/Rows";
import { Star } from "../../ui/Star";
import { isRefundDue } from "../../ui/status";
import { Tag } from "../../ui/Tag";
import { useDownload } from "../../ui/useDownload";
import { TerritoryName } from "../../ui/Value";
import { ComposeButton } from "../email/ComposeButton";
import { hasPdf, hasRecipient } from "../letters/entities";
import { timelineEntities } from "./events";
import css from "./record.module.css";

const ConvertLead = lazy(() => import("./ConvertLead").then((m) => ({ default: m.ConvertLead })));
const LetterDialog = lazy(() => import("../letters/LetterDialog").then((m) => ({ default: m.LetterDialog })));
const FaxDialog = lazy(() => import("../letters/FaxDialog").then((m) => ({ default: m.FaxDialog })));
const StatementDialog = lazy(() => import("../letters/StatementDialog"));
const MergeDialog = lazy(() => import("./MergeDialog").then((m) => ({ default: m.MergeDialog })));
const DeleteDialog = lazy(() => import("../../ui/Dependents").then((m) => ({ default: m.DeleteDialog })));
const ShareDialog = lazy(() => import("./ShareDialog").then((m) => ({ default: m.ShareDialog })));
const PortalInvite = lazy(() => import("./Portal").then((m) => ({ default: m.PortalInvite })));

interface Props {
  entity: Entity;
  item: Item;
  title: string;
  locked: boolean; // part of an issued document
  onEdit?: () => void; // undefined if the user may not edit the record
  status: ReactNode; // when and whether the record was saved
  actions?: ReactNode; // the main actions
  figures?: ReactNode; // more key figures
  children?: ReactNode; // the record's progress
}

// RecordHeader shows a record's title, its key figures and the actions that apply to the whole record.
export function RecordHeader({ entity, item, title, locked, onEdit, status, actions, figures, children }: Props) {
  const [dialog, setDialog] = useState<"share" | "merge" | "letter" | "fax" | "statement" | "delete">();
  const deleteRecord = useMutation({
    mutationFn: () => removeRecord(entity.name, item.id, etagOf(item)),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["item", entity.name, item.id] }),
  });
  const [favorites, setFavorite] = useBookmarked("favorite", entity.name);
  const [follows, setFollow] = useBookmarked("follow", entity.name);
  const canFollow = useCanCreate()("follow");
  const canWriteLetter = useCanCreate()("activity") && hasRecipient(entity.name);
  const hasStatement = useEntity("payment") !== undefined && entity.name === "account";
  const download = useDownload(() => downloadPdf(entity.name, item.id, title));
  const { territory, erased } = useSidebar(entity.name, item.id);
  const following = follows.has(item.id);
  const fulfilled = entity.name === "order" && Boolean(item.shipment_status || item.invoice_status);
  const state = statusField(entity, item);
  const canEmail =
    entity.id >= firstCustomId ||
    timelineEntities.has(entity.name) ||
    entity.fields.some((f) => f.name === "email" || timelineEntities.has(f.target ?? ""));
  const unreachable = erased || (entity.name === "contact" && !item.email && !onEdit);
  const close = () => setDialog(undefined);
  return (
    <div className={css.header}>
      <div className={css.headline}>
        <Avatar entity={entity.name} title={title} size={40} />
        <div className={css.name}>
          <Group gap={2} className={css.breadcrumb}>
            <AnchorLink to="/$entity" params={{ entity: entity.name }} size="xs" c="dimmed" lh="1.5rem">
              {entity.plural}
            </AnchorLink>
            <Star
              title={title}
              starred={favorites.has(item.id)}
              onToggle={() => setFavorite(item.id, !favorites.has(item.id))}
            />
            {territory && (
              <Text size="xs" c="dimmed">
                {i18n.t("Territory") + colon()}
                <TerritoryName code={territory} />
              </Text>
            )}
          </Group>
          <Group gap="0 0.5rem" className={css.titleRow}>
            <Title order={1}>{title}</Title>
            {state && <FieldValue field={state} item={item} />}
            {erased && <Tag color="red">{i18n.t("Personal data erased")}</Tag>}
            {isRefundDue(entity.name, item) && <Tag color="orange">{i18n.t("Refund due")}</Tag>}
          </Group>
        </div>
        <Group gap="xs" maw="100%" className={css.mainActions}>
          <Suspense>
            {actions}
            {entity.name === "lead" && item.status !== "converted" && onEdit && <ConvertLead lead={item} />}
            {entity.name === "contact" && onEdit && <PortalInvite id={item.id} />}
          </Suspense>
          {canEmail && !unreachable && entity.name !== "activity" && (
            <ComposeButton
              target={{ entity: entity.name, record: item.id }}
              icon="mail"
              label={i18n.t("Send email")}
              variant="default"
            />
          )}
          {entity.name === "case" && (
            <ButtonLink to="/desk" search={{ case: item.id }}>
              {i18n.t("Open in help desk")}
            </ButtonLink>
          )}
        </Group>
        <Group gap="xs">
          {canFollow && (
            <Button
              variant={following ? "light" : "default"}
              leftSection={<Icon name={following ? "check" : "bell"} size={14} />}
              onClick={() => setFollow(item.id, !following)}
            >
              {following ? i18n.t("Following") : i18n.t("Follow")}
            </Button>
          )}
          {onEdit && (
            <Button variant="default" onClick={onEdit}>
              {i18n.t("Edit")}
            </Button>
          )}
          <Menu position="bottom-end" shadow="md">
            <Menu.Target>
              <ActionIcon
                variant="default"
                size="input-sm"
                className={css.more}
                aria-label={i18n.t("More actions")}
                loading={deleteRecord.isPending}
              >
                <Icon name="more" />
              </ActionIcon>
            </Menu.Target>
            <Menu.Dropdown>
              {hasPdf(entity.name) && <Menu.Item onClick={() => download.mutate()}>{i18n.t("Download PDF")}</Menu.Item>}
              {hasStatement && (
                <Menu.Item onClick={() => setDialog("statement")}>{i18n.t("Statement of account")}…</Menu.Item>
              )}
              {canWriteLetter && (
                <>
                  <Menu.Item onClick={() => setDialog("letter")}>{i18n.t("Write letter")}…</Menu.Item>
                  <Menu.Item onClick={() => setDialog("fax")}>{i18n.t("Send fax")}…</Menu.Item>
                </>
              )}
              <Menu.Item onClick={() => setDialog("share")}>{i18n.t("Share…")}</Menu.Item>
              {!locked && onEdit && <Menu.Item onClick={() => setDialog("merge")}>{i18n.t("Merge…")}</Menu.Item>}
              {!locked && !fulfilled && onEdit && (
                <Menu.Item
                  color="red"
                  onClick={() => (entity.home === "shared" ? setDialog("delete") : deleteRecord.mutate())}
                >
                  {i18n.t("Delete")}
                </Menu.Item>
              )}
            </Menu.Dropdown>
          </Menu>
        </Group>
      </div>
      {deleteRecord.error && dialog !== "delete" && (
        <Text c="red" role="alert">
          {deleteRecord.error.message}
        </Text>
      )}
      <div className={css.summary}>
        <ul className={css.figures} aria-label={i18n.t("Key figures")}>
          {fieldsNamed(entity, entity.effective_layout.header)
            .filter((f) => hasValue(item, f))
            .map((f) => (
              <Figure key={f.name} label={f.label} strong={f.money}>
                <FieldValue field={f} item={item} />
              </Figure>
            ))}
          {figures}
        </ul>
        {status}
      </div>
      {children}
      <Suspense>
        {dialog === "letter" && (
          <LetterDialog selection={{ entity: entity.name, records: [item.id] }} name={title} onClose={close} />
        )}
        {dialog === "fax" && <FaxDialog entity={entity.name} record={item.id} title={title} onClose={close} />}
        {dialog === "statement" && <StatementDialog id={item.id} title={title} onClose={close} />}
        {dialog === "delete" && (
          <DeleteDialog
            entity={entity.name}
            record={item.id}
            name={title}
            action={() => deleteRecord.mutateAsync()}
            onClose={close}
          />
        )}
        {dialog === "share" && <ShareDialog entity={entity} id={item.id} title={title} onClose={close} />}
        {dialog === "merge" && <MergeDialog entity={entity} item={item} title={title} onClose={close} />}
      </Suspense>
    </div>
  );
}

// Figure is one key figure in the header.
export const Figure = ({ label, strong, children }: { label: string; strong?: boolean; children: ReactNode }) => (
  <li data-strong={strong || undefined}>
    <small>{label}</small>
    <div>{children}</div>
  </li>
);
