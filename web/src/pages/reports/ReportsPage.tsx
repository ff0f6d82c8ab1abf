import { i18n } from "@lingui/core";
import { Anchor, Button, Group, Paper, Skeleton, Stack, Table, Text, TextInput, Title } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { useSchema } from "../../api/hooks";
import { type Saved, useSavedReports } from "../../api/reports";
import { useSession } from "../../api/who";
import { pluralOf } from "../../ui/labels";
import { stockName } from "../../ui/report/names";

// ReportsPage lists the saved reports, one's own first.
export function ReportsPage() {
  const reports = useSavedReports();
  const me = useSession().data?.actor;
  const [words, setWords] = useState("");
  const fits = (r: Saved) => stockName(r).toLowerCase().includes(words.trim().toLowerCase());
  const found = (reports.data ?? []).filter(fits);
  return (
    <Stack gap="md">
      <Group justify="space-between">
        <Title order={1}>{i18n.t("Reports")}</Title>
        <Button renderRoot={(props) => <Link to="/reports/new" {...props} />}>{i18n.t("New report")}</Button>
      </Group>
      <TextInput
        maw={320}
        size="sm"
        aria-label={i18n.t("Find a report")}
        placeholder={i18n.t("Find a report")}
        value={words}
        onChange={(e) => setWords(e.currentTarget.value)}
      />
      {reports.isPending && <Skeleton height={300} />}
      {reports.error && <Text c="red">{reports.error.message}</Text>}
      <Some title={i18n.t("Yours")} reports={found.filter((r) => r.by === me)} />
      <Some title={i18n.t("Everybody’s")} reports={found.filter((r) => r.by !== me)} />
      {reports.data && found.length === 0 && <Text c="dimmed">{i18n.t("No report is called that.")}</Text>}
    </Stack>
  );
}

function Some({ title, reports }: { title: string; reports: Saved[] }) {
  const entities = useSchema().data?.entities ?? [];
  if (reports.length === 0) return null;
  const about = (name: string) => {
    const entity = entities.find((e) => e.name === name);
    return entity ? pluralOf(entity) : name;
  };
  return (
    <Paper withBorder p="md" component="section">
      <Title order={2} size="h3" mb="xs">
        {title}
      </Title>
      <Table aria-label={title}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Name")}</Table.Th>
            <Table.Th>{i18n.t("Records")}</Table.Th>
            <Table.Th visibleFrom="sm">{i18n.t("What it is for")}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {reports.map((r) => (
            <Table.Tr key={r.id}>
              <Table.Td>
                <Anchor component={Link} to={`/reports/${r.id}`} size="sm">
                  {stockName(r)}
                </Anchor>
              </Table.Td>
              <Table.Td>{about(r.entity)}</Table.Td>
              <Table.Td visibleFrom="sm">{r.description}</Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Paper>
  );
}
