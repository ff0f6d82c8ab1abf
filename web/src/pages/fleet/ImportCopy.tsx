import { i18n } from "@lingui/core";
import { Alert, Button, Group, Paper, Progress, Stack, Text, TextInput, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Fragment, useRef, useState } from "react";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { formatDateTime, numberLocale } from "../../ui/format";
import { AnchorLink } from "../../ui/links";
import css from "./fleet.module.css";
import { describeOffline } from "./health";
import { type Copy, type CopyImport, findCopies, importCopy } from "./secondCopy";

// ImportCopy imports the second copies on a branch's disk, at a master.
export function ImportCopy() {
  const input = useRef<HTMLInputElement>(null);
  const [choice, setChoice] = useState<{ id: number; copies: Copy[] }>();
  return (
    <Stack component="section" aria-labelledby="import-copy">
      <Group justify="space-between">
        <Title order={2} id="import-copy">
          {i18n.t("Import a second copy")}
        </Title>
        <Button variant="default" onClick={() => input.current?.click()}>
          {i18n.t("Choose folder")}
        </Button>
        <input
          ref={input}
          type="file"
          hidden
          {...{ webkitdirectory: "" }}
          onChange={({ currentTarget }) => {
            setChoice({ id: (choice?.id ?? 0) + 1, copies: findCopies(Array.from(currentTarget.files ?? [])) });
            currentTarget.value = ""; // so that the same folder can be chosen again
          }}
        />
      </Group>
      <Text size="sm">
        {i18n.t(
          "If a branch’s server has failed or has no connection, connect its second disk to this computer and choose it. Nothing is imported twice.",
        )}
      </Text>
      {choice?.copies.length === 0 && <ErrorAlert error={i18n.t("This folder has no second copy.")} />}
      {choice?.copies.map((copy) => (
        <CopyCard key={`${choice.id}/${copy.folder}`} copy={copy} />
      ))}
    </Stack>
  );
}

function CopyCard({ copy }: { copy: Copy }) {
  const [percent, setPercent] = useState(0);
  const run = useMutation({ mutationFn: (until: string | undefined) => importCopy(copy, until, setPercent) });
  return (
    <Paper withBorder p="md">
      <Stack gap="sm">
        <Group justify="space-between">
          <Text fw={600}>{copy.folder}</Text>
          {!run.data && (
            <Button loading={run.isPending} onClick={() => run.mutate(undefined)}>
              {i18n.t("Import copy")}
            </Button>
          )}
        </Group>
        {run.isPending && <Progress value={percent} aria-label={i18n.t("Import")} />}
        <ErrorAlert error={run.error} />
        {run.data && <Summary result={run.data} />}
        {run.data?.removed_at && (run.data.preview || run.data.later_edits > 0) && (
          <Confirmation removedAt={run.data.removed_at} unknown={run.data.unknown} onConfirm={run.mutate} />
        )}
      </Stack>
    </Paper>
  );
}

function Summary({ result: r }: { result: CopyImport }) {
  const rows: [string, string | number | undefined][] = [
    [i18n.t("Site"), r.site],
    [i18n.t("New changes"), r.edits],
    [i18n.t("Later changes, left out"), r.later_edits || undefined],
    [i18n.t("Changes that head office already had"), r.known_edits],
    [i18n.t("Needs review"), r.need_review || undefined],
    [i18n.t("New files"), r.preview ? undefined : r.files],
    [i18n.t("Files that are still missing"), r.missing_files || undefined],
    [i18n.t("New audit log entries"), r.preview ? undefined : r.audit_entries],
    [i18n.t("Users"), r.authors?.join(", ")],
    [i18n.t("Last change in the copy"), r.newest_edit && formatDateTime(r.newest_edit)],
  ];
  return (
    <Stack gap="sm" role="status">
      <Text>{r.preview ? i18n.t("Nothing has been imported yet.") : i18n.t("The copy has been imported.")}</Text>
      <dl className={css.details}>
        {rows.map(
          ([label, value]) =>
            value !== undefined && (
              <Fragment key={label}>
                <dt>{label}</dt>
                <dd>{typeof value === "number" ? value.toLocaleString(numberLocale()) : value}</dd>
              </Fragment>
            ),
        )}
      </dl>
      {r.missing?.map(({ name, entity, record }) => (
        <AnchorLink
          key={`${record}/${name}`}
          to="/$entity/$id"
          params={{ entity, id: record }}
          target="_blank"
          size="sm"
        >
          {i18n.t("Missing file: {name}", { name })}
        </AnchorLink>
      ))}
      {r.offline && (
        <Text size="sm">
          {i18n.t("If the server has failed, remove it and add a new one. If it still works:")}{" "}
          {describeOffline({ ...r.offline, last_edit: undefined }).join(" ")}
        </Text>
      )}
      {r.revoked_users && (
        <Alert color="yellow">
          {i18n.t(
            "These former users can sign in at the branch until it connects. Ask its manager to deactivate them: {users}",
            { users: r.revoked_users.join(", ") },
          )}
        </Alert>
      )}
      {r.gap && (
        <Alert color="yellow">
          {i18n.t(
            "Head office lacks changes that precede this copy. An earlier copy can be imported only before this one.",
          )}
        </Alert>
      )}
      {r.damaged > 0 && (
        <Alert color="yellow">
          {i18n.t("Part of the copy is damaged or missing. Ask the branch to check that its latest work has arrived.")}
        </Alert>
      )}
      {r.missed_erasures && r.edits > 0 && (
        <Alert color="yellow">
          {i18n.t("This server missed an erasure of personal data. Check its changes for mentions of erased people.")}
        </Alert>
      )}
    </Stack>
  );
}

type ConfirmationProps = { removedAt: string; unknown: boolean | undefined; onConfirm: (until: string) => void };

function Confirmation({ removedAt, unknown, onConfirm }: ConfirmationProps) {
  const [until, setUntil] = useState("");
  return (
    <Alert color="yellow">
      <Stack gap="sm" align="flex-start">
        <strong>
          {unknown
            ? i18n.t("This server is not in the restored backup. The import removes it, so the branch must join again.")
            : i18n.t("This server was removed on {time}", { time: formatDateTime(removedAt) })}
        </strong>
        {i18n.t(
          "Continue only if you trust this disk. Someone who has stolen the server can write changes with any name and date.",
        )}
        <TextInput
          type="datetime-local"
          label={i18n.t("Leave out changes after")}
          description={i18n.t("If empty, the time of the removal is used.")}
          value={until}
          onChange={(event) => setUntil(event.currentTarget.value)}
        />
        <Button onClick={() => onConfirm(until ? new Date(until).toISOString() : removedAt)}>
          {i18n.t("Import copy")}
        </Button>
      </Stack>
    </Alert>
  );
}
