import { i18n } from "@lingui/core";
import { CloseButton, Table, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { deleteJob, isActive, type Job, rowsRead, useJobs } from "../../api/imports";
import { useUserName } from "../../api/records";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { numberLocale } from "../../ui/format";
import { AnchorLink } from "../../ui/links";
import { formatRelativeTime } from "../../ui/relativeTime";
import { Tag } from "../../ui/Tag";
import { sourceName } from "./labels";
import { useSchemaLabels } from "./parts";

// ImportHistory lists this node's imports, newest first.
export function ImportHistory() {
  const jobs = useJobs();
  const { entityLabel } = useSchemaLabels();
  const userName = useUserName();
  const remove = useMutation({ mutationFn: deleteJob });
  if (jobs.error) return <ErrorAlert error={jobs.error} />;
  if (!jobs.data?.length) return null;
  return (
    <section>
      <Title order={2} mb="xs">
        {i18n.t("Import history")}
      </Title>
      <ErrorAlert error={remove.error} />
      <Table.ScrollContainer minWidth={640} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
        <Table aria-label={i18n.t("Import history")}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("File")}</Table.Th>
              <Table.Th>{i18n.t("Content")}</Table.Th>
              <Table.Th>{i18n.t("Status")}</Table.Th>
              <Table.Th ta="end">{i18n.t("Rows")}</Table.Th>
              <Table.Th>{i18n.t("Created by")}</Table.Th>
              <Table.Td />
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {jobs.data.map((job) => (
              <Table.Tr key={job.id}>
                <Table.Th scope="row">
                  <AnchorLink to="/import/$id" params={{ id: String(job.id) }}>
                    {job.file?.name}
                  </AnchorLink>
                </Table.Th>
                <Table.Td>{job.plan ? sourceName(job.plan.source_system) : entityLabel(job.spec?.entity)}</Table.Td>
                <Table.Td>
                  <JobStatus job={job} />
                </Table.Td>
                <Table.Td ta="end">{rowsRead(job).toLocaleString(numberLocale())}</Table.Td>
                <Table.Td>
                  {userName(job.actor)}, {formatRelativeTime(job.created_at)}
                </Table.Td>
                <Table.Td>
                  {(job.dry_run || job.state === "uploaded") && !isActive(job) && (
                    <CloseButton
                      size="sm"
                      aria-label={i18n.t("Delete {name}", { name: job.file?.name })}
                      onClick={() => remove.mutate(job.id)}
                    />
                  )}
                </Table.Td>
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      </Table.ScrollContainer>
      <Text size="sm">
        {i18n.t("Imports are kept for 14 days after they finish and can be undone during that time.")}
      </Text>
    </section>
  );
}

export function JobStatus({ job }: { job: Job }) {
  const [text, color] = statusOf(job);
  return <Tag color={color}>{text}</Tag>;
}

function statusOf(job: Job): [string, string] {
  if (job.dry_run || job.state === "uploaded") {
    return job.state === "running" || job.state === "waiting"
      ? [i18n.t("Validating"), "blue"]
      : [i18n.t("Not imported yet"), "gray"];
  }
  switch (job.state) {
    case "waiting":
      return [i18n.t("Queued"), "blue"];
    case "running":
      return [i18n.t("In progress"), "blue"];
    case "pending":
      return [i18n.t("Waiting for head office"), "blue"];
    case "undoing":
      return [i18n.t("Undoing"), "blue"];
    case "undone":
      return [i18n.t("Undone"), "gray"];
    case "stopped":
      return [job.error ? i18n.t("Stopped") : i18n.t("Canceled"), "orange"];
    default:
      return job.counts.failed > 0 ? [i18n.t("Completed with errors"), "orange"] : [i18n.t("Completed"), "green"];
  }
}
