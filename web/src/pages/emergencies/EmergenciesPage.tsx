import { i18n } from "@lingui/core";
import { Alert, Anchor, Badge, Button, Card, Group, Stack, Table, Text, Title } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { ask, get, page } from "../../api/client";
import { queries } from "../../api/hooks";
import { usePeople } from "../../api/records";
import type { Item } from "../../api/types";
import { useMay, useSession } from "../../api/who";
import { Ask } from "./Ask";

const useEmergencies = () =>
  useQuery({
    queryKey: ["list", "emergency", "all"],
    queryFn: async ({ signal }) => (await page("emergency", { sort: "-created_at", limit: 50 }, signal)).items,
    refetchInterval: 30_000, // they end by themselves
  });

// EmergenciesPage lets people ask for a role for an hour, others approve it, and shows who sees a lot.
export function EmergenciesPage() {
  const emergencies = useEmergencies();
  const administers = useMay("administer");
  return (
    <Stack maw={860}>
      <Title order={1}>{i18n.t("Emergencies")}</Title>
      <Text maw={720}>
        {i18n.t(
          "When you have to help at once and your role does not reach, ask for another one. It lasts an hour at most, somebody else approves it, and afterwards somebody looks at what was done.",
        )}
      </Text>
      <Ask />
      {emergencies.error && <Alert color="red">{emergencies.error.message}</Alert>}
      {emergencies.data?.map((item) => (
        <Emergency key={item.id} item={item} />
      ))}
      {administers && <Watched />}
    </Stack>
  );
}

type State = "waits" | "holds" | "over" | "unanswered";

function stateOf(item: Item): State {
  const approved = item.approved_by !== undefined || item.alone === true;
  if (Date.parse(String(item.until)) > Date.now()) return approved ? "holds" : "waits";
  return approved ? "over" : "unanswered";
}

function Emergency({ item }: { item: Item }) {
  const nameOf = usePeople();
  const { data: session } = useSession();
  const approves = useMay("approve");
  const audits = useMay("audit");
  const turn = useMutation({
    mutationFn: (verb: "approve" | "end") => ask("POST", `emergencies/${item.id}/${verb}`),
    onSettled: () => queries.invalidateQueries({ queryKey: ["list", "emergency"] }),
  });
  const state = stateOf(item);
  const own = session?.actor.toLowerCase() === String(item.user).toLowerCase();
  const user = nameOf(String(item.user));
  const role = String(item.role);
  const until = new Date(String(item.until)).toLocaleString(i18n.locale, { dateStyle: "medium", timeStyle: "short" });
  const badge = {
    waits: { color: "orange.9", text: i18n.t("waits for approval") },
    holds: { color: "green.9", text: i18n.t("holds until {until}", { until }) },
    over: { color: "gray.7", text: i18n.t("ended {until}", { until }) },
    unanswered: { color: "gray.7", text: i18n.t("nobody approved it") },
  }[state];
  return (
    <Card withBorder component="article" aria-label={`${user}: ${role}`}>
      <Stack gap="xs">
        <Group justify="space-between">
          <Text fw={600}>{i18n.t("{user} as {role}", { user, role })}</Text>
          <Badge color={badge.color} tt="none">
            {badge.text}
          </Badge>
        </Group>
        <Text style={{ overflowWrap: "anywhere" }}>
          {String(item.reason)} {item.ticket ? `(${item.ticket})` : ""}
        </Text>
        {item.approved_by !== undefined && (
          <Text size="sm">{i18n.t("Approved by {name}", { name: nameOf(String(item.approved_by)) })}</Text>
        )}
        {item.alone === true && <Text size="sm">{i18n.t("Without approval: the line to head office was cut.")}</Text>}
        {turn.error && (
          <Alert color="red" role="alert">
            {turn.error.message}
          </Alert>
        )}
        <Group gap="xs">
          {state === "waits" && approves && !own && (
            <Button size="xs" loading={turn.isPending} onClick={() => turn.mutate("approve")}>
              {i18n.t("Approve")}
            </Button>
          )}
          {(state === "waits" || state === "holds") && (own || approves) && (
            <Button size="xs" variant="default" loading={turn.isPending} onClick={() => turn.mutate("end")}>
              {i18n.t("End it now")}
            </Button>
          )}
          {audits && (state === "holds" || state === "over") && (
            <Anchor
              component={Link}
              to="/admin/audit"
              search={{ actor: String(item.user), from: String(item.created_at).slice(0, 10) } as never}
              size="sm"
            >
              {i18n.t("Look at what was done")}
            </Anchor>
          )}
        </Group>
      </Stack>
    </Card>
  );
}

// Watched shows who has seen many records in this hour, and lets somebody go on who is held up.
function Watched() {
  const nameOf = usePeople();
  const watched = useQuery({
    queryKey: ["insider"],
    queryFn: async ({ signal }) => (await get("insider", {}, signal)).items,
    refetchInterval: 30_000,
  });
  const lift = useMutation({
    mutationFn: (actor: string) => ask("POST", `insider/${encodeURIComponent(actor)}/lift`),
    onSettled: () => queries.invalidateQueries({ queryKey: ["insider"] }),
  });
  const words = {
    nothing: i18n.t("as usual"),
    alert: i18n.t("more than usual"),
    step_up: i18n.t("has to prove who it is"),
    block: i18n.t("sees nothing more in this hour"),
  };
  return (
    <Stack gap="xs" component="section" aria-labelledby="watched">
      <Title order={2} size="h4" id="watched">
        {i18n.t("Who has seen how much in this hour")}
      </Title>
      <Text size="sm">
        {i18n.t("Different records, at this node. Most data that is carried off is taken by somebody who may see it.")}
      </Text>
      {lift.error && <Alert color="red">{lift.error.message}</Alert>}
      {watched.data?.length === 0 && <Text>{i18n.t("Nobody has seen anything in this hour.")}</Text>}
      {watched.data && watched.data.length > 0 && (
        <Table aria-labelledby="watched">
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Who")}</Table.Th>
              <Table.Th ta="right">{i18n.t("Seen")}</Table.Th>
              <Table.Th ta="right">{i18n.t("In files")}</Table.Th>
              <Table.Th>{i18n.t("State")}</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {watched.data.map((w) => (
              <Table.Tr key={w.actor}>
                <Table.Th scope="row" style={{ overflowWrap: "anywhere" }}>
                  {nameOf(w.actor)}
                </Table.Th>
                <Table.Td ta="right">{w.shown.toLocaleString(i18n.locale)}</Table.Td>
                <Table.Td ta="right">{(w.exported ?? 0).toLocaleString(i18n.locale)}</Table.Td>
                <Table.Td>
                  {words[w.state]}{" "}
                  {(w.state === "step_up" || w.state === "block") && (
                    <Button size="compact-sm" variant="default" onClick={() => lift.mutate(w.actor)}>
                      {i18n.t("Let go on")}
                    </Button>
                  )}
                </Table.Td>
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      )}
    </Stack>
  );
}
