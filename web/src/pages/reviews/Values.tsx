import { i18n } from "@lingui/core";
import { Button, Paper, SimpleGrid, Stack, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useEntity, useItem } from "../../api/hooks";
import { useUserName } from "../../api/records";
import { type Op, type ReviewItem, type ReviewValue, useResolveReview, useReviewValues } from "../../api/reviews";
import type { Field } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { formatDateTime } from "../../ui/format";
import { colon } from "../../ui/labels";
import { titleOf } from "../../ui/title";
import { useValueText } from "../../ui/useValueText";
import { opLabel, siteLabel, withoutIds } from "./labels";

export const ValueText = ({ field, value }: { field: Field; value: unknown }) =>
  useValueText(field, value) || i18n.t("empty");

// Origin says who made an edit, where and when.
export function Origin({ actor, site, at }: { actor?: string; site?: string; at?: string }) {
  const userName = useUserName();
  return (
    <Text size="sm" c="dimmed">
      {[userName(actor), site && siteLabel(site), at && formatDateTime(at)].filter(Boolean).join(" · ")}
    </Text>
  );
}

// Values shows what a disputed field holds now and its other values, each with a button that chooses it.
export function Values({ item, field }: { item: ReviewItem; field: Field }) {
  const [expanded, setExpanded] = useState(false);
  const all = useReviewValues(item.id, expanded);
  const resolve = useResolveReview(item.id);
  const others = (expanded && all.data?.pages.flatMap((page) => page.items)) || item.others || [];
  const hidden = (item.other_count ?? 0) - others.length;
  const button = (action: string, label: string, value?: string) =>
    item.current &&
    item.actions?.includes(action) && (
      <Button
        size="xs"
        variant="default"
        mt="auto"
        disabled={resolve.isPending}
        onClick={() => resolve.mutate({ action, value, current: item.current?.id })}
      >
        {label}
      </Button>
    );
  const otherTitle = item.kind === "conflict" ? i18n.t("Overwritten value") : i18n.t("Proposed value");
  return (
    <>
      <SimpleGrid cols={{ base: 1, xs: 2 }} spacing="sm">
        {item.current && (
          <ValueBox
            title={item.edited ? i18n.t("Current value (edited again)") : i18n.t("Current value")}
            field={field}
            value={item.current}
          >
            {button("keep_current", i18n.t("Keep current value"))}
          </ValueBox>
        )}
        {others.map((value) => (
          <ValueBox key={value.id} title={otherTitle} field={field} value={value}>
            {button("use_other", i18n.t("Use this value"), value.id)}
          </ValueBox>
        ))}
      </SimpleGrid>
      {hidden > 0 && (
        <Button
          size="xs"
          variant="transparent"
          loading={all.isFetching}
          onClick={() => (expanded ? all.fetchNextPage() : setExpanded(true))}
        >
          {i18n.t("Show earlier values ({n, number})", { n: hidden })}
        </Button>
      )}
      <ErrorAlert error={resolve.error ?? all.error} />
    </>
  );
}

const ValueBox = (p: { title: string; field: Field; value: ReviewValue; children: ReactNode }) => (
  <Paper withBorder p="sm" role="group" aria-label={p.title}>
    <Stack gap={4} h="100%" align="flex-start">
      <Text size="sm">{p.title}</Text>
      <Text fw={600} style={{ overflowWrap: "anywhere", whiteSpace: "pre-line" }}>
        <ValueText field={p.field} value={p.value.value} />
      </Text>
      <Origin {...p.value} />
      {p.children}
    </Stack>
  </Paper>
);

// HeldOps shows what an edit would do to each of its records.
export function HeldOps({ ops }: { ops: Op[] }) {
  const [limit, setLimit] = useState(4);
  const created = new Set<unknown>(ops.filter(isCreation).map((op) => op.record));
  const keyed = [...ops.filter((op) => op.entity !== "review").entries()];
  return (
    <>
      {keyed.slice(0, limit).map(([key, op]) => (
        <HeldOp key={key} op={op} created={created} />
      ))}
      {keyed.length > limit && (
        <Button size="xs" variant="transparent" onClick={() => setLimit(limit + 50)}>
          {i18n.t("Show more changes ({n, number})", { n: keyed.length - limit })}
        </Button>
      )}
    </>
  );
}

const isCreation = (op: Op) => op.op === "create" || op.op === "fill";

// A link is an ID in an op, and may be expanded in a record.
const isSame = (held: unknown, stored: unknown) =>
  JSON.stringify(held ?? null) === JSON.stringify((stored as { id?: string } | null)?.id ?? stored ?? null);

// HeldOp omits unchanged fields, and links to the records in created, which are shown beside it.
function HeldOp({ op, created }: { op: Op; created: Set<unknown> }) {
  const { fields = {} } = op;
  const entity = useEntity(op.entity);
  const record = useItem(op.entity, created.has(op.record) || op.op === "restore" ? "" : (op.record ?? "")).data;
  if (!entity) return null;
  const isId = (f: Field) => f.kind === "text" && fields[f.name] && withoutIds(String(fields[f.name])) === "";
  const shown = entity.fields.filter((f) => f.name in fields && !isId(f) && !created.has(fields[f.name]));
  const changed = record && op.op === "patch" ? shown.filter((f) => !isSame(fields[f.name], record[f.name])) : shown;
  return (
    <Paper withBorder p="xs">
      <Text size="sm" fw={600}>
        {opLabel(op.op, `${entity.label} ${record ? titleOf(entity, record) : ""}`.trim())}
      </Text>
      {(changed.length > 0 ? changed : shown).map((f) => (
        <Text key={f.name} style={{ overflowWrap: "anywhere" }}>
          {f.label + colon()}
          <ValueText field={f} value={fields[f.name]} />{" "}
          {record && changed.length > 0 && <Now field={f} value={record[f.name]} />}
        </Text>
      ))}
    </Paper>
  );
}

const Now = ({ field, value }: { field: Field; value: unknown }) => (
  <Text span c="dimmed">
    {i18n.t("(now: {value})", { value: useValueText(field, value) || i18n.t("empty") })}
  </Text>
);
