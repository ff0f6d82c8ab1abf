import { i18n } from "@lingui/core";
import { Alert, Button, Group, List, Select, Text } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { get } from "../../api/client";
import { queries, useSchema } from "../../api/hooks";
import { changeMany } from "../../api/mass";
import { type User, useUsers } from "../../api/people";
import { change } from "../../api/records";
import type { Entity } from "../../api/types";
import { pluralOf } from "../../ui/labels";

const owned = ["account", "contact", "lead", "opportunity", "quote", "order", "case", "activity"];

interface Own {
  entity: Entity;
  count: number;
}

function useOwn(user: User) {
  const schema = useSchema();
  const entities = (schema.data?.entities ?? []).filter(
    (e) => owned.includes(e.name) && e.fields.some((f) => f.name === "owner"),
  );
  return useQuery({
    queryKey: ["list", "owned", user.id],
    meta: { shows: owned },
    enabled: entities.length > 0,
    queryFn: ({ signal }) =>
      Promise.all(
        entities.map(async (entity): Promise<Own> => {
          const asked = { entity: entity.name, measure: "count", filter: `owner == "${user.id}"` };
          return { entity, count: Number((await get("reports", asked, signal)).rows[0]?.[0] ?? 0) };
        }),
      ),
    select: (list) => list.filter((own) => own.count > 0),
  });
}

// Leave closes the account of who leaves, and gives a colleague what was his. It brings back who returns.
export function Leave({ user }: { user: User }) {
  const own = useOwn(user);
  const users = useUsers();
  const [to, setTo] = useState<string | null>(null);
  const [far, setFar] = useState(0);
  const records = (own.data ?? []).reduce((sum, o) => sum + o.count, 0);
  const heir = users.data?.find((u) => u.id === to);
  const run = useMutation({
    mutationFn: async (active: boolean) => {
      // First he is out, and what was his follows: if that stops half-way, it is here to be gone on with.
      if (active !== user.active) await change("user", user.id, "", { active });
      const left = { n: 0, why: "" };
      if (active || !heir) return left;
      let done = 0;
      for (const { entity } of own.data ?? []) {
        const name = i18n.t("From {from} to {to}", { from: user.name, to: heir.name });
        const mass = { entity: entity.name, filter: `owner == "${user.id}"` };
        const result = await changeMany(mass, name, { owner: heir.id }, (r) => setFar(done + r.changed));
        done += result.changed;
        left.n += result.failed;
        left.why ||= result.why;
      }
      return left;
    },
    onSettled: () => {
      queries.invalidateQueries({ queryKey: ["list", "user"] });
      queries.invalidateQueries({ queryKey: ["list", "owned", user.id] });
    },
  });
  return (
    <>
      {user.active && (
        <Text>
          {i18n.t("{name} is signed out everywhere, sees nothing any more, and can be brought back.", {
            name: user.name,
          })}
        </Text>
      )}
      {records > 0 && (
        <>
          <Text>{i18n.t("Still in the hands of this person:")}</Text>
          <List size="sm">
            {own.data?.map(({ entity, count }) => (
              <List.Item key={entity.name}>
                {pluralOf(entity)}: {count.toLocaleString(i18n.locale)}
              </List.Item>
            ))}
          </List>
          <Select
            label={i18n.t("Hand over to")}
            description={i18n.t("Whoever leaves keeps them until somebody takes them over.")}
            maw={360}
            searchable
            clearable
            value={to}
            onChange={setTo}
            data={(users.data ?? [])
              .filter((u) => u.active && u.id !== user.id)
              .map((u) => ({ value: u.id, label: u.site ? `${u.name} · ${u.site}` : u.name }))}
          />
        </>
      )}
      {run.error && (
        <Alert color="red" role="alert">
          {run.error.message}
        </Alert>
      )}
      {run.data && run.data.n > 0 && (
        <Alert color="orange">
          {i18n.t("{n, plural, one {# record was} other {# records were}} left as before: {why}", {
            n: run.data.n,
            why: run.data.why,
          })}
        </Alert>
      )}
      <Group>
        {(user.active || heir) && (
          <Button color={user.active ? "red.9" : undefined} loading={run.isPending} onClick={() => run.mutate(false)}>
            {!user.active
              ? i18n.t("Hand over")
              : heir
                ? i18n.t("Close the account and hand over")
                : i18n.t("Close the account")}
          </Button>
        )}
        {!user.active && (
          <Button variant="default" loading={run.isPending} onClick={() => run.mutate(true)}>
            {i18n.t("Let in again")}
          </Button>
        )}
        {run.isPending && far > 0 && <Text role="status">{i18n.t("{done} done", { done: far })}</Text>}
      </Group>
    </>
  );
}
