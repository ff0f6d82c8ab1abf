import { i18n } from "@lingui/core";
import { Alert, Button, Group, List, Select, Text } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { queryClient, useSchema } from "../../api/hooks";
import { massUpdate } from "../../api/mass";
import { updateRecord } from "../../api/records";
import type { Entity } from "../../api/types";
import { type User, useUsers } from "../../api/users";
import { RecordDependents } from "../../ui/Dependents";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { numberLocale } from "../../ui/format";
import { pluralOf } from "../../ui/labels";

const ownableEntities = ["account", "contact", "lead", "opportunity", "quote", "order", "case", "activity"];

interface OwnedCount {
  entity: Entity;
  count: number;
}

function useOwnedCounts(user: User) {
  const schema = useSchema();
  const entities = (schema.data?.entities ?? []).filter(
    (e) => ownableEntities.includes(e.name) && e.fields.some((f) => f.name === "owner"),
  );
  return useQuery({
    queryKey: ["list", "owned", user.id],
    meta: { dependsOn: ownableEntities },
    enabled: entities.length > 0,
    queryFn: ({ signal }) =>
      Promise.all(
        entities.map(async (entity): Promise<OwnedCount> => {
          const query = { entity: entity.name, measure: "count", filter: `owner == "${user.id}"` };
          return { entity, count: Number((await api.get("/reports", { query, signal })).rows[0]?.[0] ?? 0) };
        }),
      ),
    select: (list) => list.filter((owned) => owned.count > 0),
  });
}

// DeactivationForm deactivates a user and reassigns their records, or reactivates the user.
export function DeactivationForm({ user }: { user: User }) {
  const owned = useOwnedCounts(user);
  const users = useUsers();
  const [newOwnerId, setNewOwnerId] = useState<string | null>(null);
  const [progress, setProgress] = useState(0);
  const totalOwned = (owned.data ?? []).reduce((sum, o) => sum + o.count, 0);
  const newOwner = users.data?.find((u) => u.id === newOwnerId);
  const setActiveAndReassign = useMutation({
    mutationFn: async (active: boolean) => {
      // Deactivate first, then reassign. If reassignment fails partway, it can be resumed from this page.
      if (active !== user.active) await updateRecord("user", user.id, "", { active });
      const skipped = { n: 0, reason: "" };
      if (active || !newOwner) return skipped;
      let reassignedCount = 0;
      for (const { entity } of owned.data ?? []) {
        const name = i18n.t("From {from} to {to}", { from: user.name, to: newOwner.name });
        const target = { entity: entity.name, filter: `owner == "${user.id}"` };
        const result = await massUpdate(target, name, { owner: newOwner.id }, (r) =>
          setProgress(reassignedCount + r.changed),
        );
        reassignedCount += result.changed;
        skipped.n += result.failed;
        skipped.reason ||= result.reason;
      }
      return skipped;
    },
    onSettled: () => {
      queryClient.invalidateQueries({ queryKey: ["list", "user"] });
      queryClient.invalidateQueries({ queryKey: ["list", "owned", user.id] });
    },
  });
  return (
    <>
      {user.active && (
        <Text>
          {i18n.t("{name} will be signed out everywhere and lose all access. You can reactivate this user later.", {
            name: user.name,
          })}
        </Text>
      )}
      <RecordDependents entity="user" record={user.id} name={user.name} exceptOwned />
      {totalOwned > 0 && (
        <>
          <Text>{i18n.t("Records owned by this user:")}</Text>
          <List size="sm">
            {owned.data?.map(({ entity, count }) => (
              <List.Item key={entity.name}>
                {pluralOf(entity)}: {count.toLocaleString(numberLocale())}
              </List.Item>
            ))}
          </List>
          <Select
            label={i18n.t("Reassign to")}
            description={i18n.t("A deactivated user remains the owner until the records are reassigned.")}
            maw={360}
            searchable
            clearable
            value={newOwnerId}
            onChange={setNewOwnerId}
            data={(users.data ?? [])
              .filter((u) => u.active && u.id !== user.id)
              .map((u) => ({ value: u.id, label: u.site ? `${u.name} · ${u.site}` : u.name }))}
          />
        </>
      )}
      <ErrorAlert error={setActiveAndReassign.error} />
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
        {!user.active && (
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
