import { i18n } from "@lingui/core";
import { Alert, Anchor, Badge, Button, Group, Skeleton, Stack, Text } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { get } from "../../api/client";
import { queries } from "../../api/hooks";
import { undo, usePeople, useSites } from "../../api/records";
import type { Api, Entity } from "../../api/types";
import { useMay } from "../../api/who";
import { textOf } from "../../ui/Value";
import css from "./record.module.css";

type Step = Api["Step"];

interface Edit extends Pick<Step, "at" | "by" | "node" | "seq" | "pending"> {
  steps: Step[];
}

// editsOf puts together what one edit has changed.
export function editsOf(steps: Step[]): Edit[] {
  const edits: Edit[] = [];
  for (const step of steps) {
    const last = edits.at(-1);
    if (last && step.seq && last.node === step.node && last.seq === step.seq) last.steps.push(step);
    else edits.push({ ...step, steps: [step] });
  }
  return edits;
}

const said = (kind: string): string =>
  ({
    created: i18n.t("Created"),
    deleted: i18n.t("Deleted"),
    restored: i18n.t("Brought back"),
    merged: i18n.t("Merged into this"),
    parted: i18n.t("Parted from this"),
    conflict: i18n.t("Lost a conflict"),
    parked: i18n.t("Waits for review"),
    rejected: i18n.t("Refused"),
  })[kind] ?? kind;

// History says who has changed what of a record, when and at which branch.
export function History({ entity, id }: { entity: Entity; id: string }) {
  const past = useQuery({
    queryKey: ["item", entity.name, id, "history"],
    queryFn: ({ signal }) => get(`${entity.name}/${id}/history`, {}, signal),
  });
  const site = useSites();
  const name = usePeople();
  const audits = useMay("audit");
  const back = useMutation({
    mutationFn: undo,
    onSettled: () => queries.invalidateQueries({ queryKey: ["item", entity.name, id] }),
  });
  if (past.error) return <Alert color="red">{past.error.message}</Alert>;
  if (!past.data) return <Skeleton height={120} aria-label={i18n.t("Loading")} />;
  const shown = (step: Step, value: unknown) => {
    const field = entity.fields.find((f) => f.name === step.field);
    return (field ? textOf(field, value) : String(value ?? "")) || i18n.t("empty");
  };
  return (
    <Stack gap="sm" component="ol" p={0} m={0}>
      {back.error && <Alert color="red">{back.error.message}</Alert>}
      {back.data?.left?.map((l) => (
        <Alert key={l.message + l.field} color="yellow">
          {l.message}
        </Alert>
      ))}
      {editsOf(past.data.items).map((edit) => (
        <Stack
          key={`${edit.node}/${edit.seq}/${edit.at}/${edit.steps[0]?.kind}`}
          component="li"
          gap={2}
          className={css.event}
        >
          <Group gap="xs" justify="space-between">
            <Text size="sm">
              <b>{name(edit.by)}</b>{" "}
              <Text span c="dimmed" size="sm">
                {new Date(edit.at).toLocaleString(i18n.locale, { dateStyle: "medium", timeStyle: "short" })}
                {edit.node ? ` · ${site(edit.node)}` : ""}
              </Text>
            </Text>
            {edit.pending && (
              <Badge color="orange" variant="light" tt="none">
                {i18n.t("Waits to be sent")}
              </Badge>
            )}
            {edit.seq && edit.steps.some((s) => s.kind === "changed") && (
              <Button
                size="compact-xs"
                variant="subtle"
                disabled={back.isPending}
                onClick={() => back.mutate({ node: edit.node ?? 0, seq: edit.seq ?? 0 })}
              >
                {i18n.t("Undo")}
              </Button>
            )}
          </Group>
          {edit.steps.map((step) => (
            <Text key={step.kind + step.field} size="sm">
              {step.kind !== "changed" && `${said(step.kind)}${step.field || step.to ? ": " : ""}`}
              {step.label && `${step.label}: `}
              {step.kind === "changed" && <del>{shown(step, step.from)}</del>}
              {step.kind === "changed" && " → "}
              {(step.kind === "changed" || step.to !== undefined) && <span>{shown(step, step.to)}</span>}
            </Text>
          ))}
        </Stack>
      ))}
      {audits && (
        <Text component="li" size="sm" className={css.event}>
          <Anchor component={Link} to="/admin/audit" search={{ record: id, entity: entity.name } as never}>
            {i18n.t("Who has seen this?")}
          </Anchor>
        </Text>
      )}
      {past.data.since && (
        <Text component="li" size="sm" c="dimmed" className={css.event}>
          {i18n.t("What is older than {date} is kept at head office.", {
            date: new Date(past.data.since).toLocaleDateString(i18n.locale),
          })}
        </Text>
      )}
    </Stack>
  );
}
