import { i18n } from "@lingui/core";
import { Badge, Button, Card, Group, Stack, Text } from "@mantine/core";
import { Suspense, useState } from "react";
import { Problem } from "../../api/client";
import { errorText } from "../../api/errorText";
import { useEntity, useItem, useSchema } from "../../api/hooks";
import { useUserName } from "../../api/records";
import { type ReviewAction, type ReviewItem, useResolveReview } from "../../api/reviews";
import { useTerritories } from "../../api/sites";
import type { Entity } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { Input } from "../../ui/Input";
import { type InputValue, toApiValue, toInputValue, validateInput } from "../../ui/inputValue";
import { lazy } from "../../ui/lazy";
import { AnchorLink } from "../../ui/links";
import { inGroup } from "../../ui/stages";
import { HeldDocuments } from "./HeldDocuments";
import {
  actionLabel,
  describeMissingLink,
  describeReview,
  describeViolation,
  entityLabel,
  holdsWork,
  kindLabel,
  missingId,
  missingLink,
  rejectedField,
  replacementHint,
  rowsToCorrect,
  withoutIds,
} from "./labels";
import { OfflineWork } from "./OfflineWork";
import { Remedies } from "./Remedies";
import { RowInputs } from "./RowInputs";
import { HeldOps, Origin, Values } from "./Values";

const DecisionDialog = lazy(() => import("./DecisionDialog"));

// ReviewCard shows one review item and its actions.
export function ReviewCard({ item }: { item: ReviewItem }) {
  const entity = useEntity(item.entity ?? "");
  const resolve = useResolveReview(item.id);
  const userName = useUserName();
  useTerritories(); // for siteLabel
  const link = missingLink(item, useSchema().data?.entities);
  const linkError = useItem(link?.target ?? "", (link?.target && missingId(item.message)) || "").error;
  const linkHint = linkError instanceof Problem && linkError.code === "not_found" ? replacementHint() : "";
  const invalidField =
    (item.kind === "rejected" || item.code === "invalid" || item.code === "rule") && entity && !item.work
      ? (link ?? rejectedField(item, entity))
      : undefined;
  const submittedFields = item.ops?.find((op) => op.record === item.record)?.fields ?? {};
  const [typed, setTyped] = useState<InputValue>();
  const [typedRows, setTypedRows] = useState<Record<string, InputValue>>({});
  const [discarding, setDiscarding] = useState(false);
  const rows = link ? [] : rowsToCorrect(item);
  const hasRows = rows.length > 0;
  const record = useItem(item.entity ?? "", (invalidField?.within && item.title && item.record) || "").data;
  const needsChoice = item.kind === "parked" && item.code === "invalid" && invalidField?.source !== undefined; // the submitted setting is gone
  const value =
    typed ??
    (invalidField && !needsChoice && !link ? toInputValue(invalidField, submittedFields[invalidField.name]) : null);
  const title =
    item.title ||
    entity?.title
      .map((name) => submittedFields[name] ?? "")
      .join(" ")
      .trim();
  const actions = (item.actions ?? []).filter((action) => !item.remedies?.some((remedy) => remedy.action === action));
  const field = entity?.fields.find((f) => f.name === item.field);
  const showsChoice = field && item.current && actions.includes("keep_current"); // "dismiss" would do the same
  const choices = actions.filter((action) => action === "apply" || (action === "dismiss" && !showsChoice));
  const description = describeReview(item, entity, userName);
  // A later save may have supplied the value that the first one lacks.
  const sendsValue =
    typed !== undefined || (item.code === "rule" && item.dependents && value && invalidField?.kind !== "encrypted");
  const inputs = typed === undefined ? Object.values(typedRows) : [typed];
  const hasInvalidInput = invalidField && inputs.some((input) => validateInput(invalidField, input));
  const canApply = !hasInvalidInput && !(needsChoice && !hasRows && !value);
  const { error } = resolve;
  const applyAction = (action: ReviewAction) => {
    if (action === "dismiss" && holdsWork(item)) return setDiscarding(true);
    if (action !== "apply" || !invalidField) return resolve.mutate({ action });
    const toFields = (input: InputValue) => ({ [invalidField.name]: toApiValue(invalidField, input) });
    if (!hasRows) return resolve.mutate({ action, fields: sendsValue ? toFields(value) : undefined });
    const values = sendsValue ? { [item.record ?? ""]: value, ...typedRows } : typedRows;
    const corrected = Object.entries(values).map(([id, input]) => [id, toFields(input)]);
    resolve.mutate({ action, rows: Object.fromEntries(corrected) });
  };
  return (
    <Card component="article" withBorder data-item={item.id} tabIndex={-1} aria-label={description}>
      <Stack gap="sm">
        <Group justify="space-between" gap="xs">
          <Text fw={600} style={{ overflowWrap: "anywhere" }}>
            {item.work ? (
              item.work.name
            ) : (
              <Subject
                item={item}
                text={[entityLabel(item.entity, entity), title, field?.label].filter(Boolean).join(" · ")}
              />
            )}
          </Text>
          <Group gap={4}>
            {[...(item.money ? [i18n.t("Money")] : []), kindLabel(item.kind)].map((label) => (
              <Badge key={label} variant="default" tt="none">
                {label}
              </Badge>
            ))}
          </Group>
        </Group>
        <Text style={{ overflowWrap: "anywhere" }}>{description}</Text>
        {!item.lost && !item.work && <Origin actor={item.actor} site={item.site} at={item.created_at} />}
        {field && (item.kept || item.lost) && <Values item={item} field={field} />}
        {item.work ? <OfflineWork work={item.work} /> : holdsWork(item) && <HeldDocuments item={item} />}
        {item.kind !== "duplicate" && <HeldOps ops={item.ops ?? []} />}
        {item.missing_name && <Text>{i18n.t("The missing customer is {name}.", { name: item.missing_name })}</Text>}
        {invalidField && actions.includes("apply") && hasRows && entity && (
          <RowInputs entity={entity} field={invalidField} rows={rows} typed={typedRows} onChange={setTypedRows} />
        )}
        {invalidField && actions.includes("apply") && !hasRows && (
          <Input
            field={inGroup(invalidField, { ...record, ...submittedFields })}
            value={value}
            onChange={setTyped}
            error={typed === undefined ? linkHint : validateInput(invalidField, typed)}
          />
        )}
        {item.kind === "parked" && (item.rule || item.work) && item.ops?.some(({ op }) => op === "patch") && (
          <Text size="sm">{i18n.t("Values that were entered later at the same branch are kept.")}</Text>
        )}
        <Remedies item={item} />
        {item.dependents && !item.work && actions.includes("apply") ? (
          <Text size="sm">
            {i18n.t(
              "{n, plural, one {# later edit depends on this one and is saved with it.} other {# later edits depend on this one and are saved with it.}}",
              { n: item.dependents },
            )}
          </Text>
        ) : null}
        {item.also_blocked && link && actions.includes("apply") ? (
          <Text size="sm">
            {i18n.t(
              "{n, plural, one {# other edit needs the same record and is saved with your choice.} other {# other edits need the same record and are saved with your choice.}}",
              { n: item.also_blocked },
            )}
          </Text>
        ) : null}
        {(!item.actions?.length || (item.work && !actions.includes("apply"))) && (
          <Text size="sm">{i18n.t("Ask a manager or an administrator to resolve this item.")}</Text>
        )}
        <ErrorAlert
          error={
            error instanceof Problem
              ? (describeMissingLink(item, link, error.detail) ?? describeError(error, entity))
              : error
          }
        />
        {choices.length > 0 && (
          <Group gap="xs">
            {choices.map((choice) => (
              <Button
                key={choice}
                size="xs"
                variant={choice === choices[0] && item.kind !== "duplicate" && !item.remedies ? "filled" : "default"}
                loading={resolve.isPending && resolve.variables.action === choice}
                disabled={resolve.isPending || (choice === "apply" && !canApply)}
                onClick={() => applyAction(choice)}
              >
                {actionLabel(choice, item)}
              </Button>
            ))}
          </Group>
        )}
      </Stack>
      <Suspense>
        {discarding && <DecisionDialog filter={{ item: item.id }} site="" onClose={() => setDiscarding(false)} />}
      </Suspense>
    </Card>
  );
}

function describeError(error: Problem, entity?: Entity): Problem | string {
  if (error.code === "rule") return describeViolation(error.detail, entity);
  return error.code === "depends_on" ? withoutIds(errorText(error.code, error.detail)) : error;
}

// Subject links to the item's record, if this node has it.
const Subject = ({ item: { entity, record, title }, text }: { item: ReviewItem; text: string }) =>
  entity && record && title ? (
    <AnchorLink to="/$entity/$id" params={{ entity, id: record }} inherit>
      {text}
    </AnchorLink>
  ) : (
    text
  );
