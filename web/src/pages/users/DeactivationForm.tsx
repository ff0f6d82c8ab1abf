import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, Group, Select, Text } from "@mantine/core";
import { keepPreviousData, useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { useHasPrivilege } from "../../api/currentUser";
import { useFleet } from "../../api/fleet";
import { queryClient, useEntity } from "../../api/hooks";
import { runMassJob } from "../../api/mass";
import { updateRecord } from "../../api/records";
import type { Api } from "../../api/types";
import { type User, useUsers } from "../../api/users";
import { RecordDependents } from "../../ui/Dependents";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { numberLocale } from "../../ui/format";
import { useIsMaster } from "../../ui/HeadOffice";
import { pluralOf } from "../../ui/labels";

const fetchWork = async (id: string, to: string | null, signal?: AbortSignal) =>
  (await api.get("/user/{id}/work", { path: { id }, query: { to: to ?? undefined }, signal })).items;

function HeldItem({ held }: { held: Api["HeldWork"] }) {
  const entity = useEntity(held.entity);
  const labels: Record<string, string> = {
    user: i18n.t("Direct reports"),
    activity: i18n.t("Open tasks and upcoming meetings"),
  };
  return (
    <>
      {labels[held.entity] ?? (entity && pluralOf(entity))}: {held.count.toLocaleString(numberLocale())}
      {held.excluded &&
        ` · ${i18n.t("Outside the new owner’s role or territories, and not reassigned: {n}", { n: held.excluded })}`}
    </>
  );
}

// UnsyncedSites warns if a branch at which the user works may have edits of theirs that the masters lack.
function UnsyncedSites({ user }: { user: User }) {
  const nodes = useFleet({ live: true }).data ?? [];
  const sites = [...new Set([user.site, ...user.signInSites])].filter((site) =>
    nodes.some(
      (n) =>
        n.site === site && n.role === "replica" && n.status !== "removed" && !n.self && n.sync?.state !== "up_to_date",
    ),
  );
  return sites.map((site) => (
    <Alert key={site} color="orange">
      {i18n.t(
        "{site} has not synced. If you deactivate this user now, their unsent edits there will need review, and their email will not be sent.",
        { site },
      )}
    </Alert>
  ));
}

// DeactivationForm deactivates a user and reassigns their open work, or reactivates the user.
export function DeactivationForm({ user }: { user: User }) {
  const users = useUsers();
  const isAdmin = useHasPrivilege("administer");
  const isHeadOffice = useIsMaster() && isAdmin;
  const [newOwnerId, setNewOwnerId] = useState<string | null>(null);
  const [kept, setKept] = useState<Record<string, boolean>>({}); // by entity: not to be reassigned
  const [progress, setProgress] = useState(0);
  const work = useQuery({
    queryKey: ["list", "user", "work", user.id, newOwnerId],
    queryFn: ({ signal }) => fetchWork(user.id, newOwnerId, signal),
    placeholderData: keepPreviousData,
    gcTime: 0,
  });
  const newOwner = users.data?.find((u) => u.id === newOwnerId);
  const successor = users.data?.find((u) => u.id === user.successor);
  const setActiveAndReassign = useMutation({
    mutationFn: async (active: boolean) => {
      // Deactivate first, then reassign. If reassignment fails partway, it can be resumed from this page.
      // The same edit sets the successor, so that no work arrives in between.
      const succession = !active &&
        newOwner &&
        isHeadOffice &&
        (user.active || !successor) && { successor: newOwner.id };
      if (active !== user.active || succession) await updateRecord("user", user.id, "", { active, ...succession });
      const skipped = { n: 0, reason: "" };
      if (active || !newOwner) return skipped;
      let reassignedCount = 0;
      const selected = (await fetchWork(user.id, newOwner.id)).filter((held) => !kept[held.entity]);
      for (const update of selected.flatMap((held) => held.updates ?? [])) {
        const result = await runMassJob(update, (r) => setProgress(reassignedCount + r.changed));
        reassignedCount += result.changed;
        skipped.n += result.failed;
        skipped.reason ||= result.reason;
      }
      return skipped;
    },
    onSettled: () => {
      queryClient.invalidateQueries({ queryKey: ["list", "user"] });
    },
  });
  return (
    <>
      {user.active && (
        <Text>
          {isHeadOffice
            ? i18n.t("{name} will be signed out everywhere and lose all access. You can reactivate this user later.", {
                name: user.name,
              })
            : i18n.t(
                "{name} will be signed out everywhere and lose all access. Only head office can reactivate this user.",
                { name: user.name },
              )}
        </Text>
      )}
      {!user.active && !isHeadOffice && (
        <Text role="status">{i18n.t("This user is deactivated. Only head office can reactivate them.")}</Text>
      )}
      <RecordDependents entity="user" record={user.id} name={user.name} exceptOwned />
      {work.data && work.data.length > 0 && (
        <>
          <Text>{i18n.t("Open work, which colleagues can claim after the deactivation:")}</Text>
          {work.data.map((held) => (
            <Checkbox
              key={held.entity}
              label={<HeldItem held={held} />}
              checked={!kept[held.entity]}
              onChange={(event) => setKept({ ...kept, [held.entity]: !event.currentTarget.checked })}
            />
          ))}
        </>
      )}
      {successor && (
        <Text>{i18n.t("Successor for approvals, calls, and scheduled reports: {name}", { name: successor.name })}</Text>
      )}
      <Select
        label={i18n.t("Reassign to")}
        description={i18n.t("Closed records, notes, calls, and emails keep their owner.")}
        maw={360}
        searchable
        clearable
        value={newOwnerId}
        onChange={setNewOwnerId}
        data={(users.data ?? [])
          .filter((u) => u.active && u.id !== user.id)
          .map((u) => ({ value: u.id, label: u.site ? `${u.name} · ${u.site}` : u.name }))}
      />
      {newOwner && !isHeadOffice && (
        <Text size="sm">
          {i18n.t(
            "A branch reassigns only its own records. Repeat this at head office for forms, approvals, and calls.",
          )}
        </Text>
      )}
      {user.active && <UnsyncedSites user={user} />}
      <ErrorAlert error={setActiveAndReassign.error ?? work.error} />
      {setActiveAndReassign.data && setActiveAndReassign.data.n > 0 && (
        <Alert color="orange">
          {i18n.t("{n, plural, one {# record was} other {# records were}} skipped: {reason}", {
            n: setActiveAndReassign.data.n,
            reason: setActiveAndReassign.data.reason,
          })}
        </Alert>
      )}
      <Group>
        {(user.active || newOwner) && (
          <Button
            color={user.active ? "red.9" : undefined}
            loading={setActiveAndReassign.isPending}
            onClick={() => setActiveAndReassign.mutate(false)}
          >
            {!user.active ? i18n.t("Reassign") : newOwner ? i18n.t("Deactivate and reassign") : i18n.t("Deactivate")}
          </Button>
        )}
        {!user.active && isHeadOffice && (
          <Button
            variant="default"
            loading={setActiveAndReassign.isPending}
            onClick={() => setActiveAndReassign.mutate(true)}
          >
            {i18n.t("Reactivate")}
          </Button>
        )}
        {setActiveAndReassign.isPending && progress > 0 && (
          <Text role="status">{i18n.t("{done} done", { done: progress })}</Text>
        )}
      </Group>
    </>
  );
}
