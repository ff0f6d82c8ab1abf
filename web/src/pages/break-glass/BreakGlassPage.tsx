import { i18n } from "@lingui/core";
import { Badge, Button, Card, Group, Stack, Table, Text, Title } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { api, fetchPage } from "../../api/client";
import { useHasPrivilege, useSession } from "../../api/currentUser";
import { queryClient } from "../../api/hooks";
import { useUserName } from "../../api/records";
import type { Item } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { formatDateTime, numberLocale } from "../../ui/format";
import { AnchorLink } from "../../ui/links";
import { PageHeader } from "../../ui/Panel";
import { RequestForm } from "./RequestForm";

const useBreakGlassRequests = () =>
  useQuery({
    queryKey: ["list", "break_glass", "all"],
    queryFn: async ({ signal }) => (await fetchPage("break_glass", { sort: "-created_at", limit: 50 }, signal)).items,
    refetchInterval: 30_000, // access expires without a change event
  });

// BreakGlassPage lets users request an additional role for up to an hour, and approve the requests of
// others. Administrators also see how many records each user has read.
export function BreakGlassPage() {
  const requests = useBreakGlassRequests();
  const isAdmin = useHasPrivilege("administer");
  return (
    <Stack maw={860}>
      <PageHeader title={i18n.t("Break-glass access")} />
      <Text maw={720}>
        {i18n.t(
          "Request an additional role when an urgent task needs more permissions than you have. Access lasts up to one hour, requires approval from another user, and is reviewed afterward.",
        )}
      </Text>
      <RequestForm />
      <ErrorAlert error={requests.error} />
      {requests.data?.map((item) => (
        <RequestCard key={item.id} item={item} />
      ))}
      {isAdmin && <ReadVolumes />}
    </Stack>
  );
}

type RequestState = "pending" | "active" | "ended" | "expired";

function stateOf(item: Item): RequestState {
  const approved = item.approved_by !== undefined || item.unapproved === true;
  if (Date.parse(String(item.until)) > Date.now()) return approved ? "active" : "pending";
  return approved ? "ended" : "expired";
}

function RequestCard({ item }: { item: Item }) {
  const userNameOf = useUserName();
  const { data: session } = useSession();
  const canApprove = useHasPrivilege("approve");
  const canAudit = useHasPrivilege("audit");
  const update = useMutation({
    mutationFn: (verb: "approve" | "end") => api.post(`/break-glass/{id}/${verb}`, { path: { id: item.id } }),
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["list", "break_glass"] }),
  });
  const state = stateOf(item);
  const isRequester = session?.actor.toLowerCase() === String(item.user).toLowerCase();
  const user = userNameOf(String(item.user));
  const role = String(item.role);
  const until = formatDateTime(String(item.until));
  const badge = {
    pending: { color: "orange.9", text: i18n.t("Pending approval") },
    active: { color: "green.9", text: i18n.t("Active until {until}", { until }) },
    ended: { color: "gray.7", text: i18n.t("Ended {until}", { until }) },
    expired: { color: "gray.7", text: i18n.t("Not approved") },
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
          <Text size="sm">{i18n.t("Approved by {name}", { name: userNameOf(String(item.approved_by)) })}</Text>
        )}
        {item.site !== undefined && (
          <Text size="sm">{i18n.t("Valid only at {site}", { site: String(item.site) })}</Text>
        )}
        {item.unapproved === true && (
          <Text size="sm">{i18n.t("Granted without approval because the branch was offline.")}</Text>
        )}
        <ErrorAlert error={update.error} />
        <Group gap="xs">
          {state === "pending" && canApprove && !isRequester && (
            <Button size="xs" loading={update.isPending} onClick={() => update.mutate("approve")}>
              {i18n.t("Approve")}
            </Button>
          )}
          {(state === "pending" || state === "active") && (isRequester || canApprove) && (
            <Button size="xs" variant="default" loading={update.isPending} onClick={() => update.mutate("end")}>
              {i18n.t("End access")}
            </Button>
          )}
          {canAudit && (state === "active" || state === "ended") && (
            <AnchorLink
              to="/admin/audit"
              search={{ actor: String(item.user), from: String(item.created_at).slice(0, 10) }}
              size="sm"
            >
              {i18n.t("View audit log")}
            </AnchorLink>
          )}
        </Group>
      </Stack>
    </Card>
  );
}

// ReadVolumes shows how many records each user has read this hour, and lets an administrator unblock
// users.
function ReadVolumes() {
  const userNameOf = useUserName();
  const volumes = useQuery({
    queryKey: ["anomalies"],
    queryFn: async ({ signal }) => (await api.get("/anomalies", { signal })).items,
    refetchInterval: 30_000,
  });
  const unblock = useMutation({
    mutationFn: (actor: string) => api.post("/anomalies/{actor}/unblock", { path: { actor } }),
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["anomalies"] }),
  });
  const labels = {
    none: i18n.t("Normal"),
    alert: i18n.t("Above normal"),
    step_up: i18n.t("Must reauthenticate"),
    block: i18n.t("Blocked for the rest of the hour"),
  };
  return (
    <Stack gap="xs" component="section" aria-labelledby="read-volumes">
      <Title order={2} size="h4" id="read-volumes">
        {i18n.t("Records accessed this hour")}
      </Title>
      <Text size="sm">
        {i18n.t(
          "The number of different records that each user accessed on this node. An unusually high number can indicate data theft.",
        )}
      </Text>
      <ErrorAlert error={unblock.error} />
      {volumes.data?.length === 0 && <Text>{i18n.t("No records were viewed this hour.")}</Text>}
      {volumes.data && volumes.data.length > 0 && (
        <Table aria-labelledby="read-volumes">
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("User")}</Table.Th>
              <Table.Th ta="right">{i18n.t("Viewed")}</Table.Th>
              <Table.Th ta="right">{i18n.t("Exported")}</Table.Th>
              <Table.Th>{i18n.t("Status")}</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {volumes.data.map((volume) => (
              <Table.Tr key={volume.actor}>
                <Table.Th scope="row" style={{ overflowWrap: "anywhere" }}>
                  {userNameOf(volume.actor)}
                </Table.Th>
                <Table.Td ta="right">{volume.viewed.toLocaleString(numberLocale())}</Table.Td>
                <Table.Td ta="right">{(volume.exported ?? 0).toLocaleString(numberLocale())}</Table.Td>
                <Table.Td>
                  {labels[volume.state]}{" "}
                  {(volume.state === "step_up" || volume.state === "block") && (
                    <Button size="compact-sm" variant="default" onClick={() => unblock.mutate(volume.actor)}>
                      {i18n.t("Unblock")}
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
