import { i18n } from "@lingui/core";
import { Badge, Button, Card, Checkbox, Group, Paper, SimpleGrid, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useEntity, useItem } from "../../api/hooks";
import { useSiteName, useUserName } from "../../api/records";
import { type Op, type ReviewAction, type ReviewItem, type Side, useResolveReviews } from "../../api/reviews";
import type { Entity, Field } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { formatDateTime } from "../../ui/format";
import { Input } from "../../ui/Input";
import { type InputValue, toApiValue, toInputValue, validateInput } from "../../ui/inputValue";
import { AnchorLink } from "../../ui/links";
import { inGroup } from "../../ui/stages";
import { useValueText } from "../../ui/useValueText";
import { actionLabel, describeReview, kindLabel, rejectedField } from "./labels";
import { Remedies } from "./Remedies";

// ReviewCard shows one review item and its actions. An action can also be applied to similar items.
export function ReviewCard({ item, similar }: { item: ReviewItem; similar: ReviewItem[] }) {
  const entity = useEntity(item.entity ?? "");
  const resolve = useResolveReviews();
  const userName = useUserName();
  const [applyToSimilar, setApplyToSimilar] = useState(false);
  const invalidField =
    (item.kind === "rejected" || item.code === "invalid") && entity ? rejectedField(item, entity) : undefined;
  const submittedFields = item.ops?.find((op) => op.record === item.record)?.fields ?? {};
  const [typed, setTyped] = useState<InputValue>();
  const record = useItem(item.entity ?? "", (invalidField?.within && item.title && item.record) || "").data;
  const needsChoice = item.kind === "parked" && invalidField?.source !== undefined; // the submitted setting is gone
  const value =
    typed ?? (invalidField && !needsChoice ? toInputValue(invalidField, submittedFields[invalidField.name]) : null);
  const title =
    item.title ||
    entity?.title
      .map((name) => submittedFields[name] ?? "")
      .join(" ")
      .trim();
  const actions = (item.actions ?? []).filter((action) => !item.remedies?.some((remedy) => remedy.action === action));
  const choices = actions.filter((action) => action !== "dismiss" || !actions.includes("keep_current")); // "dismiss" would do the same as "keep_current"
  const ids = [item, ...(applyToSimilar ? similar : [])].map((i) => i.id);
  const description = describeReview(item, entity, userName);
  const applyAction = (action: ReviewAction) =>
    resolve.mutate({
      ids,
      action,
      fields:
        invalidField && action === "apply" && typed !== undefined
          ? { [invalidField.name]: toApiValue(invalidField, typed) }
          : undefined,
    });
  return (
    <Card component="article" withBorder data-item={item.id} tabIndex={-1} aria-label={description}>
      <Stack gap="sm">
        <Group justify="space-between" gap="xs">
          <Badge variant="default" tt="none">
            {kindLabel(item.kind)}
          </Badge>
          <Timestamp at={item.created_at} />
        </Group>
        {item.kind === "parked" && item.code !== "conflict" && (
          <Text fw={600}>{[entity?.label, title, item.actor && userName(item.actor)].filter(Boolean).join(" · ")}</Text>
        )}
        {item.code === "conflict" && entity && <Text fw={600}>{entity.label}</Text>}
        <Text>{description}</Text>
        {(item.kept || item.lost) && entity && (
          <SimpleGrid cols={{ base: 1, xs: 2 }} spacing="sm">
            <ConflictSide title={i18n.t("Current value")} side={item.kept} entity={entity} field={item.field} />
            <ConflictSide
              title={item.kind === "conflict" ? i18n.t("Overwritten value") : i18n.t("Proposed value")}
              side={item.lost}
              entity={entity}
              field={item.field}
            />
          </SimpleGrid>
        )}
        {item.kind !== "duplicate" && item.ops?.map((op) => <SubmittedValues key={op.record + op.op} op={op} />)}
        {invalidField && actions.includes("apply") && (
          <Input
            field={inGroup(invalidField, { ...record, ...submittedFields })}
            value={value}
            onChange={setTyped}
            error={typed === undefined ? "" : validateInput(invalidField, typed)}
          />
        )}
        <Remedies item={item} />
        {item.dependents ? (
          <Text size="sm">
            {i18n.t(
              "{n, plural, one {# later edit depends on this one and is saved with it.} other {# later edits depend on this one and are saved with it.}}",
              { n: item.dependents },
            )}
          </Text>
        ) : null}
        {item.kind === "collision" && !item.actions?.length && (
          <Text size="sm">{i18n.t("Someone who can edit these records must resolve this item.")}</Text>
        )}
        <ErrorAlert error={resolve.error} />
        {similar.length > 0 && (
          <Checkbox
            size="sm"
            checked={applyToSimilar}
            onChange={(event) => setApplyToSimilar(event.currentTarget.checked)}
            label={i18n.t("{n, plural, one {Also apply to # similar item} other {Also apply to # similar items}}", {
              n: similar.length,
            })}
          />
        )}
        <Group gap="xs">
          {choices.map((choice) => (
            <Button
              key={choice}
              size="xs"
              variant={choice === choices[0] && item.kind !== "duplicate" && !item.remedies ? "filled" : "default"}
              loading={resolve.isPending && resolve.variables.action === choice}
              disabled={resolve.isPending || (choice === "apply" && needsChoice && !value)}
              onClick={() => applyAction(choice)}
            >
              {actionLabel(choice, item)}
            </Button>
          ))}
          {item.entity && item.record && item.title && (
            <AnchorLink
              to="/$entity/$id"
              params={{ entity: item.entity, id: item.record }}
              size="sm"
              underline="always"
            >
              {i18n.t("Open record")}
            </AnchorLink>
          )}
        </Group>
      </Stack>
    </Card>
  );
}

function ConflictSide(p: { title: string; side?: Side; entity: Entity; field?: string }) {
  const userName = useUserName();
  const siteName = useSiteName();
  const field = p.entity.fields.find((f) => f.name === p.field);
  const empty = p.side?.value === undefined || p.side.value === null || p.side.value === "";
  return (
    <Paper withBorder p="xs">
      <Text size="sm">{p.title}</Text>
      <Text fw={600} style={{ overflowWrap: "anywhere", whiteSpace: "pre-line" }}>
        {empty || !field ? i18n.t("empty") : <ValueText field={field} value={p.side?.value} />}
      </Text>
      {p.side?.actor && (
        <Text size="sm">
          {[userName(p.side.actor), siteName(p.side.node)].filter(Boolean).join(" · ")}{" "}
          {p.side.at && <Timestamp at={p.side.at} />}
        </Text>
      )}
    </Paper>
  );
}

const ValueText = ({ field, value }: { field: Field; value: unknown }) => useValueText(field, value);

function SubmittedValues({ op: { entity, fields = {} } }: { op: Op }) {
  const knownFields = useEntity(entity)?.fields.filter((f) => f.name in fields) ?? [];
  if (knownFields.length === 0) return null;
  return (
    <Paper withBorder p="xs">
      <Text size="sm">{i18n.t("Submitted values")}</Text>
      {knownFields.map((f) => (
        <Text key={f.name} style={{ overflowWrap: "anywhere" }}>
          {f.label}: <ValueText field={f} value={fields[f.name]} />
        </Text>
      ))}
    </Paper>
  );
}

function Timestamp({ at }: { at: string }) {
  const text = formatDateTime(at);
  return (
    <Text component="time" dateTime={at} size="sm">
      {text}
    </Text>
  );
}
