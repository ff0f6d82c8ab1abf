import { i18n } from "@lingui/core";
import { Alert, Anchor, Badge, Table, Text, Title } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { useSchema } from "../../api/hooks";
import { type Job, rowsOf, useJobs } from "../../api/imports";
import { usePeople } from "../../api/records";
import { ago } from "../../ui/ago";
import { pluralOf } from "../../ui/labels";

// Earlier lists the imports of this node, the newest first.
export function Earlier() {
  const jobs = useJobs();
  const schema = useSchema();
  const named = usePeople();
  if (jobs.error) return <Alert color="red">{jobs.error.message}</Alert>;
  if (!jobs.data?.length) return null;
  const of = (name: string) => {
    const entity = schema.data?.entities.find((e) => e.name === name);
    return entity ? pluralOf(entity) : "";
  };
  return (
    <section>
      <Title order={2} mb="xs">
        {i18n.t("Imports so far")}
      </Title>
      <Table.ScrollContainer minWidth={640} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
        <Table aria-label={i18n.t("Imports so far")}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("File")}</Table.Th>
              <Table.Th>{i18n.t("Holds")}</Table.Th>
              <Table.Th>{i18n.t("Where it stands")}</Table.Th>
              <Table.Th ta="end">{i18n.t("Rows")}</Table.Th>
              <Table.Th>{i18n.t("By")}</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {jobs.data.map((job) => (
              <Table.Tr key={job.id}>
                <Table.Th scope="row">
                  <Anchor renderRoot={(props) => <Link to="/import/$id" params={{ id: String(job.id) }} {...props} />}>
                    {job.file?.name}
                  </Anchor>
                </Table.Th>
                <Table.Td>{of(job.spec?.entity ?? "")}</Table.Td>
                <Table.Td>
                  <Standing job={job} />
                </Table.Td>
                <Table.Td ta="end">{(rowsOf(job.counts) || job.found?.rows || 0).toLocaleString(i18n.locale)}</Table.Td>
                <Table.Td>
                  {named(job.actor)}, {ago(job.created)}
                </Table.Td>
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      </Table.ScrollContainer>
      <Text size="sm">{i18n.t("An import is kept for 14 days after its end. Until then it can be undone.")}</Text>
    </section>
  );
}

export function Standing({ job }: { job: Job }) {
  const [text, color] = standing(job);
  return (
    <Badge variant="dot" color={color} tt="none" miw="max-content">
      {text}
    </Badge>
  );
}

function standing(job: Job): [string, string] {
  if (job.dry_run || job.state === "uploaded") {
    return job.state === "running" || job.state === "waiting"
      ? [i18n.t("is checked"), "blue"]
      : [i18n.t("not imported yet"), "gray"];
  }
  switch (job.state) {
    case "waiting":
      return [i18n.t("waits"), "blue"];
    case "running":
      return [i18n.t("goes on"), "blue"];
    case "pending":
      return [i18n.t("waiting for head office"), "blue"];
    case "undoing":
      return [i18n.t("is undone"), "blue"];
    case "undone":
      return [i18n.t("undone"), "gray"];
    case "stopped":
      return [i18n.t("stopped"), "orange"];
    default:
      return job.counts.failed > 0 ? [i18n.t("done, some rows are left"), "orange"] : [i18n.t("done"), "green"];
  }
}
