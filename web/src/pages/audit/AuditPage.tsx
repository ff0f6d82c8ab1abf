import { i18n } from "@lingui/core";
import { Alert, Autocomplete, Badge, Button, Group, Pill, Select, Stack, Table, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { type AuditEvent, type AuditQuery, useAuditEvents, useVerifyAuditLog } from "../../api/audit";
import { api } from "../../api/client";
import { saveAs } from "../../api/download";
import { useFleet } from "../../api/fleet";
import { useItem, useSchema } from "../../api/hooks";
import { useUserName } from "../../api/records";
import { useUsers } from "../../api/users";
import { DateInput } from "../../ui/DateInput";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { formatDateTime } from "../../ui/format";
import { AnchorLink } from "../../ui/links";
import { PageHeader } from "../../ui/Panel";
import { titleOf } from "../../ui/title";
import { describeCoverage, type LogCoverage } from "./describeCoverage";
import { describeEvent } from "./describeEvent";

interface AuditSearchParams {
  actor?: string;
  record?: string;
  entity?: string; // the entity of the record to filter by
  node?: string;
  kind?: string;
  from?: string; // from and to are dates, YYYY-MM-DD
  to?: string;
}

const startOfDay = (day: string | undefined, offsetDays: number) => {
  if (!day) return undefined;
  const date = new Date(`${day}T00:00:00`);
  date.setDate(date.getDate() + offsetDays);
  return date.toISOString();
};

function filterOfType(type: string | undefined): AuditQuery {
  if (type === "refused") return { outcome: "any" };
  return type === "send.elsewhere" ? { action: type } : { kind: type as AuditQuery["kind"] }; // the node validates it
}

// AuditPage shows the audit logs at this node: who viewed, changed, exported or revealed which records, and
// when.
export function AuditPage() {
  const search = useSearch({ from: "/administration/admin/audit" });
  const navigate = useNavigate();
  const updateSearch = (patch: AuditSearchParams) =>
    navigate({ to: ".", search: { ...search, ...patch }, replace: true, resetScroll: false });
  const query: AuditQuery = {
    actor: search.actor,
    record: search.record,
    node: Number(search.node) || undefined,
    ...filterOfType(search.kind),
    since: startOfDay(search.from, 0),
    until: startOfDay(search.to, 1),
  };
  const events = useAuditEvents(query);
  const users = useUsers();
  const list = events.data?.pages.flatMap((page) => page.items) ?? [];
  const { data: nodes = [] } = useFleet();
  const logs = events.data?.pages[0]?.logs ?? [];
  return (
    <Stack>
      <PageHeader title={i18n.t("Audit log")} />
      <AuditHeader query={query} logs={logs} />
      <Group align="end">
        <Autocomplete
          flex="1 1 14rem"
          maw={320}
          label={i18n.t("User")}
          value={search.actor ?? ""}
          onChange={(actor) => updateSearch({ actor: actor || undefined })}
          data={(users.data ?? []).map((u) => u.email)}
        />
        <Select
          w={200}
          label={i18n.t("Event type")}
          clearable
          placeholder={i18n.t("All events")}
          value={search.kind ?? null}
          onChange={(kind) => updateSearch({ kind: kind ?? undefined })}
          data={[
            { value: "read", label: i18n.t("Viewed") },
            { value: "edit", label: i18n.t("Changed") },
            { value: "export", label: i18n.t("Exported") },
            { value: "send", label: i18n.t("Sent") },
            { value: "send.elsewhere", label: i18n.t("Sent to a third party") },
            { value: "reveal", label: i18n.t("Revealed") },
            { value: "session", label: i18n.t("Sign-in and sign-out") },
            { value: "action", label: i18n.t("Admin actions") },
            { value: "refused", label: i18n.t("Denied") },
          ]}
        />
        {nodes.length > 1 && nodes.some((n) => n.self && n.role === "master") && (
          <Select
            w={160}
            label={i18n.t("Site")}
            clearable
            value={search.node ?? null}
            onChange={(node) => updateSearch({ node: node ?? undefined })}
            data={nodes.map((n) => ({ value: String(n.node), label: `${n.site} (${n.node})` }))}
          />
        )}
        <DateInput
          label={i18n.t("From")}
          value={search.from ?? ""}
          onChange={(date) => updateSearch({ from: date || undefined })}
        />
        <DateInput
          label={i18n.t("To")}
          value={search.to ?? ""}
          onChange={(date) => updateSearch({ to: date || undefined })}
        />
      </Group>
      {search.record && (
        <RecordFilter
          entity={search.entity ?? ""}
          id={search.record}
          onRemove={() => updateSearch({ record: undefined, entity: undefined })}
        />
      )}
      <ErrorAlert error={events.error} />
      {events.data && list.length === 0 && <Text>{i18n.t("No matching events on this node.")}</Text>}
      {list.length > 0 && <EventTable list={list} />}
      {events.hasNextPage && (
        <Button
          variant="default"
          loading={events.isFetchingNextPage}
          onClick={() => events.fetchNextPage()}
          style={{ alignSelf: "start" }}
        >
          {i18n.t("Load more")}
        </Button>
      )}
    </Stack>
  );
}

function RecordFilter({ entity, id, onRemove }: { entity: string; id: string; onRemove: () => void }) {
  const { data: item } = useItem(entity, entity ? id : "");
  const schema = useSchema();
  const definition = schema.data?.entities.find((e) => e.name === entity);
  return (
    <Group gap="xs">
      <Text size="sm">{i18n.t("Filtered by record:")}</Text>
      <Pill
        size="md"
        withRemoveButton
        onRemove={onRemove}
        removeButtonProps={{ "aria-label": i18n.t("Show all records"), "aria-hidden": false, tabIndex: 0 }}
      >
        {(item && definition && titleOf(definition, item)) || id}
      </Pill>
    </Group>
  );
}

function EventTable({ list }: { list: AuditEvent[] }) {
  const userNameOf = useUserName();
  const schema = useSchema();
  const entities = schema.data?.entities ?? [];
  return (
    <Table aria-label={i18n.t("Audit log")} verticalSpacing="xs">
      <Table.Thead>
        <Table.Tr>
          <Table.Th>{i18n.t("Time")}</Table.Th>
          <Table.Th>{i18n.t("Event")}</Table.Th>
          <Table.Th visibleFrom="md">{i18n.t("Reason")}</Table.Th>
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody>
        {list.map((event) => (
          <Table.Tr key={`${event.node} ${event.number} ${event.time}`}>
            <Table.Td style={{ whiteSpace: "nowrap", verticalAlign: "top" }}>
              <time dateTime={event.time}>{formatDateTime(event.time, "medium")}</time>
              <Text size="sm">{event.site}</Text>
            </Table.Td>
            <Table.Td style={{ overflowWrap: "anywhere" }}>
              <b>{event.actor ? userNameOf(event.actor) : i18n.t("Unknown user")}</b> {describeEvent(event, entities)}{" "}
              {event.action === "send.elsewhere" && (
                <Badge color="red.9" tt="none" mr="xs">
                  {i18n.t("Sent to a third party")}
                </Badge>
              )}
              {event.action === "send.elsewhere.new_address" && (
                <Badge color="red.9" tt="none" mr="xs">
                  {i18n.t("Sender entered the recipient in the previous 7 days")}
                </Badge>
              )}
              {event.outcome && (
                <Badge color="red.9" tt="none" title={event.outcome}>
                  {i18n.t("Denied")}
                </Badge>
              )}
              {event.entity && event.records?.length === 1 && (
                <AnchorLink
                  to="/admin/audit"
                  search={{ record: event.records[0]?.id, entity: event.entity }}
                  size="sm"
                  underline="always"
                  aria-label={i18n.t("View audit log for {what}", { what: event.records[0]?.title })}
                >
                  {i18n.t("View audit log")}
                </AnchorLink>
              )}
              {event.reason && (
                <Text size="sm" hiddenFrom="md">
                  {event.reason}
                </Text>
              )}
            </Table.Td>
            <Table.Td visibleFrom="md" style={{ overflowWrap: "anywhere" }}>
              {event.reason}
            </Table.Td>
          </Table.Tr>
        ))}
      </Table.Tbody>
    </Table>
  );
}

// AuditHeader says whose logs are shown, and lets an auditor verify or export the log.
function AuditHeader({ query, logs }: { query: AuditQuery; logs: LogCoverage[] }) {
  const { data: nodes = [] } = useFleet();
  const verify = useVerifyAuditLog();
  const download = useMutation({
    mutationFn: () => api.getResponse("/audit/export", { query }).then(saveAs("audit.jsonl")),
  });
  const currentNode = nodes.find((n) => n.self);
  const verification = verify.data;
  const error = verify.error ?? download.error;
  return (
    <Stack gap="xs">
      <Text maw={720}>
        {currentNode?.role === "master"
          ? i18n.t("Showing events from all sites. A branch sends new events when it is online.")
          : i18n.t("Showing events at {site}. Head office has the events of all sites.", {
              site: currentNode?.site ?? "…",
            })}
      </Text>
      {logs.length > 0 && (
        <details open={logs.length <= 8}>
          <summary>{i18n.t("Logs received")}</summary>
          {logs.map((log) => (
            <Text key={log.node} size="sm">
              {describeCoverage(log)}
            </Text>
          ))}
        </details>
      )}
      <Group gap="xs">
        <Button size="xs" variant="default" loading={verify.isPending} onClick={() => verify.mutate()}>
          {i18n.t("Verify integrity")}
        </Button>
        <Button size="xs" variant="default" loading={download.isPending} onClick={() => download.mutate()}>
          {i18n.t("Export")}
        </Button>
      </Group>
      <ErrorAlert error={error} />
      {verification && (
        <Alert color={verification.finding ? "red" : "green"} role="status">
          {verification.finding ??
            i18n.t(
              "{n, plural, one {# entry} other {# entries}} verified: nothing was modified or reordered. {heads, plural, =0 {There are no signed checkpoints yet} one {# signed checkpoint is valid} other {# signed checkpoints are valid}}.",
              {
                n: verification.entries - verification.first + (verification.archived ?? 0),
                heads: verification.tree_heads,
              },
            )}
        </Alert>
      )}
    </Stack>
  );
}
