import { i18n } from "@lingui/core";
import { Paper, Skeleton, Stack, Table, Text, TextInput, Title } from "@mantine/core";
import { useState } from "react";
import { useSession } from "../../api/currentUser";
import { useSchema } from "../../api/hooks";
import { type SavedReport, useSavedReports } from "../../api/reports";
import { pluralOf } from "../../ui/labels";
import { AnchorLink, ButtonLink } from "../../ui/links";
import { EmptyState, PageHeader } from "../../ui/Panel";
import { displayName } from "../../ui/report/names";

// ReportsPage lists the saved reports, with the user's own first.
export function ReportsPage() {
  const reports = useSavedReports();
  const me = useSession().data?.actor;
  const [search, setSearch] = useState("");
  const matchesSearch = (r: SavedReport) => displayName(r).toLowerCase().includes(search.trim().toLowerCase());
  const matches = (reports.data ?? []).filter(matchesSearch);
  return (
    <Stack gap="md">
      <PageHeader
        title={i18n.t("Reports")}
        actions={
          <ButtonLink to="/reports/$id" params={{ id: "new" }}>
            {i18n.t("New report")}
          </ButtonLink>
        }
      />
      <TextInput
        maw={320}
        size="sm"
        aria-label={i18n.t("Search reports")}
        placeholder={i18n.t("Search reports")}
        value={search}
        onChange={(e) => setSearch(e.currentTarget.value)}
      />
      {reports.isPending && <Skeleton height={300} />}
      {reports.error && <Text c="red">{reports.error.message}</Text>}
      <ReportList title={i18n.t("Created by me")} reports={matches.filter((r) => r.owner === me)} />
      <ReportList title={i18n.t("Shared")} reports={matches.filter((r) => r.owner !== me)} />
      {reports.data && matches.length === 0 && (
        <EmptyState
          icon="chart"
          title={i18n.t("No reports found")}
          hint={i18n.t("Search for another name, or create a report.")}
        />
      )}
    </Stack>
  );
}

function ReportList({ title, reports }: { title: string; reports: SavedReport[] }) {
  const entities = useSchema().data?.entities ?? [];
  if (reports.length === 0) return null;
  const entityLabel = (name: string) => {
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
            <Table.Th>{i18n.t("Object")}</Table.Th>
            <Table.Th visibleFrom="sm">{i18n.t("Description")}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {reports.map((r) => (
            <Table.Tr key={r.id}>
              <Table.Td>
                <AnchorLink to="/reports/$id" params={{ id: r.id }} size="sm">
                  {displayName(r)}
                </AnchorLink>
              </Table.Td>
              <Table.Td>{entityLabel(r.entity)}</Table.Td>
              <Table.Td visibleFrom="sm">{r.description}</Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Paper>
  );
}
