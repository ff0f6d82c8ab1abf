import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Group, List, Stack, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Link, useNavigate } from "@tanstack/react-router";
import { fetched } from "../../api/download";
import { failedAddress, forget, type Job, start, turn, upload } from "../../api/imports";
import type { Entity } from "../../api/types";
import { pluralOf } from "../../ui/labels";
import { keepDraft, plain, type Setup } from "./setup";
import { Tally } from "./Tally";

interface Props {
  job: Job;
  entity?: Entity;
  setup: Setup;
}

// Result says what an import has done, and takes it back.
export function Result({ job, entity, setup }: Props) {
  const navigate = useNavigate();
  const undo = useMutation({ mutationFn: () => turn(job.id, "undo") });
  const resume = useMutation({ mutationFn: () => turn(job.id, "resume") });
  const remove = useMutation({ mutationFn: () => forget(job.id), onSuccess: () => navigate({ to: "/import" }) });
  const correct = useMutation({
    mutationFn: async () => {
      const rows = await fetched(`jobs/${job.id}/failed`);
      const next = await upload(rows, failedName(job), () => {}, new AbortController().signal);
      keepDraft(next.id, job.spec?.entity ?? "", setup);
      return start(next.id, job.spec, true);
    },
    onSuccess: (next) => navigate({ to: "/import/$id", params: { id: String(next.id) } }),
  });
  const failed = job.counts.failed + (job.counts.partial ?? 0);
  const error = undo.error ?? resume.error ?? remove.error ?? correct.error;
  return (
    <Stack>
      {job.state === "stopped" && (
        <Alert color="orange" title={i18n.t("The import was stopped")}>
          {plain(job.error?.message ?? i18n.t("What it has done until then stays."))}
        </Alert>
      )}
      {job.counts.pending > 0 && (
        <Alert color="blue">
          {i18n.t(
            "{pending, plural, one {# row is} other {# rows are}} saved here but not confirmed by head office. The counts may still change.",
            { pending: job.counts.pending },
          )}
        </Alert>
      )}
      {job.state === "undone" ? <Undone job={job} /> : <Tally counts={job.counts} />}
      {error && <Alert color="red">{plain(error.message)}</Alert>}
      <Group>
        {entity && job.state !== "undone" && (
          <Button renderRoot={(props) => <Link to="/$entity" params={{ entity: entity.name }} {...props} />}>
            {i18n.t("Show {plural}", { plural: pluralOf(entity) })}
          </Button>
        )}
        {job.state === "stopped" && (
          <Button variant="default" loading={resume.isPending} onClick={() => resume.mutate()}>
            {i18n.t("Go on")}
          </Button>
        )}
        {job.state !== "undone" && (
          <Button variant="default" loading={undo.isPending} onClick={() => undo.mutate()}>
            {i18n.t("Undo the import")}
          </Button>
        )}
        {job.state !== "pending" && (
          <Button variant="subtle" color="gray" loading={remove.isPending} onClick={() => remove.mutate()}>
            {i18n.t("Remove from the list")}
          </Button>
        )}
      </Group>
      {job.failed_rows && job.state !== "undone" && (
        <section>
          <Title order={2} mb="xs">
            {i18n.t("{failed, plural, one {# row is} other {# rows are}} left to correct", { failed })}
          </Title>
          <Group>
            <Button variant="default" loading={correct.isPending} onClick={() => correct.mutate()}>
              {i18n.t("Correct them here")}
            </Button>
            <Button
              variant="default"
              renderRoot={(props) => <a href={failedAddress(job.id)} download={failedName(job)} {...props} />}
            >
              {i18n.t("Save them as a file (CSV)")}
            </Button>
          </Group>
        </section>
      )}
    </Stack>
  );
}

const failedName = (job: Job) => `${(job.file?.name ?? "").replace(/\.[a-z]{1,5}$/i, "")} (2).csv`;

function Undone({ job }: { job: Job }) {
  const { deleted = 0, restored = 0, left = 0 } = job.undo ?? {};
  return (
    <>
      <Alert color={left > 0 ? "orange" : "green"} title={i18n.t("The import is undone")}>
        {i18n.t(
          "{deleted, plural, one {# new record is} other {# new records are}} gone, {restored, plural, one {# record is} other {# records are}} as before.",
          { deleted, restored },
        )}
      </Alert>
      {left > 0 && (
        <section>
          <Title order={2} mb="xs">
            {i18n.t("{left, plural, one {# record was} other {# records were}} left as they are", { left })}
          </Title>
          <List>
            {job.left?.map((l) => (
              <List.Item key={l.id}>
                <Anchor
                  renderRoot={(props) => <Link to="/$entity/$id" params={{ entity: l.entity, id: l.id }} {...props} />}
                >
                  {l.title || i18n.t("no name")}
                </Anchor>
                <Text span>: {l.why}</Text>
              </List.Item>
            ))}
          </List>
        </section>
      )}
    </>
  );
}
