import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type Job, start, turn, useWrong } from "../../api/imports";
import type { Entity, Schema } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { plain, type Setup, settle, specOf } from "./setup";
import { Tally } from "./Tally";
import { type Edit, WrongRows } from "./WrongRows";

interface Props {
  job: Job;
  schema: Schema;
  entity: Entity;
  setup: Setup;
  onChange: (entity: string, setup: Setup) => void;
  onBack: () => void;
}

// Check shows what an import would do, and lets the wrong cells be corrected before.
export function Check({ job, entity, setup, onChange, onBack }: Props) {
  const wrong = useWrong(job);
  const draft = useDraft(`import/${job.id}`);
  const edits: Record<string, Edit> = JSON.parse(String(draft.typed.cells ?? "{}"));
  const cells = Object.values(edits);
  const fixes = cells.filter((e) => !e.all).map(({ line, column, cell }) => ({ line, column, cell }));
  const everywhere = cells.filter((e) => e.all).map((e) => ({ header: e.column, cell: e.was, value: e.cell }));
  const found = job.found ?? { rows: 0, columns: [], sha256: "" };
  const again = useMutation({
    mutationFn: () => {
      const next = { ...setup, values: [...setup.values, ...everywhere] };
      onChange(entity.name, next);
      return start(job.id, specOf(entity, next, found), true, fixes);
    },
    onSuccess: () => draft.drop(),
  });
  const go = useMutation({
    mutationFn: () => start(job.id, job.spec, false),
    onSuccess: () => settle(job.id, entity.name, found.columns, setup),
  });
  const resume = useMutation({ mutationFn: () => turn(job.id, "resume") });
  const n = job.counts;
  const useful = n.created + n.updated;
  const edited = cells.length > 0;
  const error = again.error ?? go.error ?? resume.error;
  if (job.state === "stopped") {
    return (
      <Stack align="flex-start">
        <Alert color="orange" title={i18n.t("The check was stopped")}>
          {plain(job.error?.message ?? "")}
        </Alert>
        <Button loading={resume.isPending} onClick={() => resume.mutate()}>
          {i18n.t("Go on")}
        </Button>
      </Stack>
    );
  }
  return (
    <Stack>
      <Title order={2}>{i18n.t("What the import would do")}</Title>
      <Tally counts={n} />
      {wrong.data && wrong.data.items.length > 0 && job.failed_rows && (
        <WrongRows
          entity={entity}
          columns={found.columns}
          header={wrong.data.header}
          rows={wrong.data.items}
          count={n.failed + (n.partial ?? 0)}
          edits={edits}
          onEdits={(to) => draft.put({ seen: "", typed: { cells: JSON.stringify(to) }, before: {} })}
        />
      )}
      {error && <Alert color="red">{plain(error.message)}</Alert>}
      <Group>
        {edited ? (
          <Button loading={again.isPending} onClick={() => again.mutate()}>
            {i18n.t("Check again")}
          </Button>
        ) : (
          <Button disabled={useful === 0} loading={go.isPending} onClick={() => go.mutate()}>
            {i18n.t("{useful, plural, one {Import # record} other {Import # records}}", { useful })}
          </Button>
        )}
        <Button variant="default" onClick={onBack}>
          {i18n.t("Back to the columns")}
        </Button>
        {n.failed > 0 && !edited && (
          <Text size="sm">{i18n.t("Rows that are wrong stay behind. You can correct them afterwards, too.")}</Text>
        )}
        {useful === 0 && n.failed === 0 && <Text size="sm">{i18n.t("All of it is there already.")}</Text>}
      </Group>
    </Stack>
  );
}
