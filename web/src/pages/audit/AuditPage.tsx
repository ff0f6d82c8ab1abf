import { i18n } from "@lingui/core";
import {
  Alert,
  Anchor,
  Autocomplete,
  Badge,
  Button,
  Group,
  Pill,
  Select,
  Stack,
  Table,
  Text,
  TextInput,
  Title,
} from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Link, useNavigate, useSearch } from "@tanstack/react-router";
import { type AuditAsked, type Deed, useAudit, useVerify } from "../../api/audit";
import { take } from "../../api/download";
import { useFleet } from "../../api/fleet";
import { useItem, useSchema } from "../../api/hooks";
import { useUsers } from "../../api/people";
import { usePeople } from "../../api/records";
import { titleOf } from "../../ui/title";
import { sentence } from "./sentence";

interface Search {
  actor?: string;
  record?: string;
  entity?: string; // of the record
  kind?: string;
  from?: string; // days
  to?: string;
}

const at = (day: string | undefined, plus: number) => {
  if (!day) return undefined;
  const date = new Date(`${day}T00:00:00`);
  date.setDate(date.getDate() + plus);
  return date.toISOString();
};

// AuditPage says who saw, changed, exported and revealed what at this node, and when.
export function AuditPage() {
  const search = useSearch({ strict: false }) as Search;
  const navigate = useNavigate();
  const change = (part: Search) =>
    navigate({ to: ".", search: { ...search, ...part } as never, replace: true, resetScroll: false });
  const asked: AuditAsked = {
    actor: search.actor,
    record: search.record,
    ...(search.kind === "refused" ? { outcome: "any" } : { kind: search.kind }),
    since: at(search.from, 0),
    until: at(search.to, 1),
  };
  const deeds = useAudit(asked);
  const users = useUsers();
  const list = deeds.data?.pages.flatMap((page) => page.items) ?? [];
  return (
    <Stack>
      <Title order={1}>{i18n.t("Who saw and did what")}</Title>
      <Proven asked={asked} />
      <Group align="end">
        <Autocomplete
          flex="1 1 14rem"
          maw={320}
          label={i18n.t("Who")}
          value={search.actor ?? ""}
          onChange={(actor) => change({ actor: actor || undefined })}
          data={(users.data ?? []).map((u) => u.email)}
        />
        <Select
          w={200}
          label={i18n.t("What")}
          clearable
          placeholder={i18n.t("everything")}
          value={search.kind ?? null}
          onChange={(kind) => change({ kind: kind ?? undefined })}
          data={[
            { value: "look", label: i18n.t("Seen") },
            { value: "edit", label: i18n.t("Changed") },
            { value: "export", label: i18n.t("Taken away in files") },
            { value: "reveal", label: i18n.t("Revealed") },
            { value: "session", label: i18n.t("Signed in and out") },
            { value: "act", label: i18n.t("Administration") },
            { value: "refused", label: i18n.t("Refused") },
          ]}
        />
        <TextInput
          type="date"
          label={i18n.t("From")}
          value={search.from ?? ""}
          onChange={(e) => change({ from: e.currentTarget.value || undefined })}
        />
        <TextInput
          type="date"
          label={i18n.t("To")}
          value={search.to ?? ""}
          onChange={(e) => change({ to: e.currentTarget.value || undefined })}
        />
      </Group>
      {search.record && (
        <About
          entity={search.entity ?? ""}
          id={search.record}
          onRemove={() => change({ record: undefined, entity: undefined })}
        />
      )}
      {deeds.error && <Alert color="red">{deeds.error.message}</Alert>}
      {deeds.data && list.length === 0 && <Text>{i18n.t("Nothing like this is on record at this node.")}</Text>}
      {list.length > 0 && <Deeds list={list} />}
      {deeds.hasNextPage && (
        <Button
          variant="default"
          loading={deeds.isFetchingNextPage}
          onClick={() => deeds.fetchNextPage()}
          style={{ alignSelf: "start" }}
        >
          {i18n.t("Show what was before")}
        </Button>
      )}
    </Stack>
  );
}

function About({ entity, id, onRemove }: { entity: string; id: string; onRemove: () => void }) {
  const { data: item } = useItem(entity, entity ? id : "");
  const schema = useSchema();
  const of = schema.data?.entities.find((e) => e.name === entity);
  return (
    <Group gap="xs">
      <Text size="sm">{i18n.t("About one record:")}</Text>
      <Pill
        size="md"
        withRemoveButton
        onRemove={onRemove}
        removeButtonProps={{ "aria-label": i18n.t("Show all records"), "aria-hidden": false, tabIndex: 0 }}
      >
        {(item && of && titleOf(of, item)) || id}
      </Pill>
    </Group>
  );
}

function Deeds({ list }: { list: Deed[] }) {
  const nameOf = usePeople();
  const schema = useSchema();
  const entities = schema.data?.entities ?? [];
  const when = new Intl.DateTimeFormat(i18n.locale, { dateStyle: "short", timeStyle: "medium" });
  return (
    <Table aria-label={i18n.t("Who saw and did what")} verticalSpacing="xs">
      <Table.Thead>
        <Table.Tr>
          <Table.Th>{i18n.t("When")}</Table.Th>
          <Table.Th>{i18n.t("Who and what")}</Table.Th>
          <Table.Th visibleFrom="md">{i18n.t("Reason")}</Table.Th>
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody>
        {list.map((deed) => (
          <Table.Tr key={deed.number}>
            <Table.Td style={{ whiteSpace: "nowrap", verticalAlign: "top" }}>
              <time dateTime={deed.time}>{when.format(new Date(deed.time))}</time>
            </Table.Td>
            <Table.Td style={{ overflowWrap: "anywhere" }}>
              <b>{deed.actor ? nameOf(deed.actor) : i18n.t("Somebody unknown")}</b> {sentence(deed, entities)}{" "}
              {deed.outcome && (
                <Badge color="red.9" tt="none" title={deed.outcome}>
                  {i18n.t("refused")}
                </Badge>
              )}
              {deed.entity && deed.records?.length === 1 && (
                <Anchor
                  component={Link}
                  to="/admin/audit"
                  search={{ record: deed.records[0]?.id, entity: deed.entity } as never}
                  size="sm"
                  underline="always"
                  aria-label={i18n.t("Who else has seen {what}", { what: deed.records[0]?.title })}
                >
                  {i18n.t("who else?")}
                </Anchor>
              )}
              {deed.reason && (
                <Text size="sm" hiddenFrom="md">
                  {deed.reason}
                </Text>
              )}
            </Table.Td>
            <Table.Td visibleFrom="md" style={{ overflowWrap: "anywhere" }}>
              {deed.reason}
            </Table.Td>
          </Table.Tr>
        ))}
      </Table.Tbody>
    </Table>
  );
}

// Proven says of which node this is, and lets an auditor prove that nothing was changed, or take it away.
function Proven({ asked }: { asked: AuditAsked }) {
  const { data: nodes = [] } = useFleet();
  const verify = useVerify();
  const write = useMutation({
    mutationFn: () => {
      const given = Object.entries(asked).filter(([, value]) => value) as [string, string][];
      return take("audit/export", Object.fromEntries(given), "audit.jsonl");
    },
  });
  const here = nodes.find((n) => n.self);
  const others = nodes.filter((n) => !n.self && n.http_address && n.status === "active");
  const { protocol, pathname, search } = window.location;
  const check = verify.data;
  const error = verify.error ?? write.error;
  return (
    <Stack gap="xs">
      <Text maw={720}>
        {i18n.t("This is what was seen and done at the node of {site}. Each node keeps its own record.", {
          site: here?.site ?? "…",
        })}{" "}
        {others.length > 0 && i18n.t("The others:")}{" "}
        {others.map((n, i) => (
          <span key={n.id}>
            {i > 0 && ", "}
            <Anchor href={`${protocol}//${n.http_address}${pathname}${search}`} inherit underline="always">
              {n.site} {n.role === "master" && n.node}
            </Anchor>
          </span>
        ))}
      </Text>
      <Group gap="xs">
        <Button size="xs" variant="default" loading={verify.isPending} onClick={() => verify.mutate()}>
          {i18n.t("Prove that nothing was changed")}
        </Button>
        <Button size="xs" variant="default" loading={write.isPending} onClick={() => write.mutate()}>
          {i18n.t("Export")}
        </Button>
      </Group>
      {error && (
        <Alert color="red" role="alert">
          {error.message}
        </Alert>
      )}
      {check && (
        <Alert color={check.finding ? "red" : "green"} role="status">
          {check.finding ??
            i18n.t(
              "All {n, plural, one {# entry is} other {# entries are}} what they were, in their order. {heads, plural, =0 {The node has signed none of them yet} one {# signature of the node fits} other {# signatures of the node fit}}.",
              { n: check.entries - check.first, heads: check.heads },
            )}
        </Alert>
      )}
    </Stack>
  );
}
