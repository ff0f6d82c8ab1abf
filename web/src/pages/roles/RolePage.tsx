import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Checkbox, Group, Select, Stack, Table, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Link, useParams, useSearch } from "@tanstack/react-router";
import { useState } from "react";
import { queries, useSchema } from "../../api/hooks";
import { useUsers } from "../../api/people";
import { mutate, type Op } from "../../api/records";
import { actions, every, type Right, useRights } from "../../api/rights";
import { HeadOffice, useHeadOffice } from "../../ui/HeadOffice";
import { pluralOf } from "../../ui/labels";
import { Consequences } from "./Consequences";
import { effects } from "./effects";
import { follows, isPersonal, put } from "./parts";
import { RightRow } from "./RightRow";
import { aboutRole, actionLabel } from "./words";

// Everybody sees these as they are, or everybody only his own: no right can say otherwise.
const fixed = ["territory", "site", "node", "attention", "merge"];

// RolePage is what one role may do: a table of entities and actions. Before it is saved it says who
// gains and who loses what.
export function RolePage() {
  const { role = "" } = useParams({ strict: false }) as { role?: string };
  const { from } = useSearch({ strict: false }) as { from?: string };
  const rights = useRights();
  if (!rights.data) return rights.error ? <Alert color="red">{rights.error.message}</Alert> : null;
  const own = rights.data.filter((r) => r.role === role);
  const begun =
    own.length > 0
      ? own
      : beginning(
          role,
          rights.data.filter((r) => r.role === from),
        );
  const version = own.map((r) => r.id + r.token).join();
  return <RoleForm key={`${role} ${version}`} role={role} rights={rights.data} own={own} begun={begun} />;
}

const blank = (role: string, entity: string): Right => ({
  ...{ id: "", token: "", role, entity, hidden: [], fixed: [], only: [], twoProofs: false },
  ...{ read: "none", create: "none", edit: "none", delete: "none", export: "none", reveal: "none" },
});

const beginning = (role: string, copied: Right[]): Right[] =>
  copied.length > 0 ? copied.map((r) => ({ ...r, id: "", token: "", role })) : [blank(role, every)];

function RoleForm(props: { role: string; rights: Right[]; own: Right[]; begun: Right[] }) {
  const { role, rights, own, begun } = props;
  const [draft, setDraft] = useState(begun);
  const [whole, setWhole] = useState(false);
  const schema = useSchema();
  const users = useUsers();
  const master = useHeadOffice();
  const entities = (schema.data?.entities ?? []).filter((e) => !fixed.includes(e.name));
  const ops = changes(own, draft);
  const after = [...rights.filter((r) => r.role !== role), ...draft];
  const save = useMutation({
    mutationFn: () => mutate("role.edit", ops),
    onSuccess: () => queries.invalidateQueries({ queryKey: ["list", "right"] }),
  });
  const strict = draft.some((r) => r.twoProofs);
  const nameOf = (entity: string) => {
    const found = entities.find((e) => e.name === entity);
    return entity === every ? i18n.t("Everything else") : found ? pluralOf(found) : entity;
  };
  const shown = whole ? draft : draft.filter((r) => !isPersonal(r) && !follows(r, draft, entities));
  const rows = [...shown].sort((a, b) =>
    a.entity === every ? 1 : b.entity === every ? -1 : nameOf(a.entity).localeCompare(nameOf(b.entity), i18n.locale),
  );
  return (
    <Stack pb={ops.length > 0 ? 120 : 0}>
      <div>
        <Anchor component={Link} to="/admin/roles" size="sm">
          {i18n.t("Roles")}
        </Anchor>
        <Title order={1}>{role}</Title>
        <Text>{aboutRole(role)}</Text>
      </div>
      <HeadOffice />
      <Checkbox
        label={i18n.t("Asks for two proofs: a passkey, or a password and a telephone")}
        checked={strict}
        disabled={!master}
        onChange={(e) => {
          const on = e.currentTarget.checked;
          const at = draft.find((r) => r.entity === every) ?? draft[0];
          setDraft(draft.map((r) => ({ ...r, twoProofs: on && r.entity === at?.entity })));
        }}
      />
      <Table.ScrollContainer minWidth={860} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
        <Table aria-label={i18n.t("What the role {role} may do", { role })} verticalSpacing={4}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Records")}</Table.Th>
              {actions.map((a) => (
                <Table.Th key={a}>{actionLabel(a)}</Table.Th>
              ))}
              <Table.Th>{i18n.t("Fields")}</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {rows.map((right) => (
              <RightRow
                key={right.entity}
                right={right}
                name={nameOf(right.entity)}
                entity={entities.find((e) => e.name === right.entity)}
                disabled={!master}
                onChange={(changed) => setDraft(put(changed, draft, entities))}
                onRemove={() => setDraft(draft.filter((r) => r.entity !== right.entity))}
              />
            ))}
          </Table.Tbody>
        </Table>
      </Table.ScrollContainer>
      <Checkbox
        label={i18n.t("Also lines of documents, saved views and the like")}
        checked={whole}
        onChange={(e) => setWhole(e.currentTarget.checked)}
      />
      <Select
        key={draft.length}
        maw={320}
        label={i18n.t("Say something else for")}
        searchable
        disabled={!master}
        value={null}
        data={entities
          .filter((e) => !draft.some((r) => r.entity === e.name))
          .map((e) => ({ value: e.name, label: pluralOf(e) }))}
        onChange={(entity) => {
          const rest = draft.find((r) => r.entity === every) ?? blank(role, every);
          if (entity) setDraft([...draft, { ...rest, id: "", token: "", entity, twoProofs: false }]);
        }}
      />
      {ops.length > 0 && (
        <Consequences
          found={effects(rights, after, users.data ?? [], entities)}
          nameOf={nameOf}
          fieldOf={(entity, field) =>
            entities.find((e) => e.name === entity)?.fields.find((f) => f.name === field)?.label ?? field
          }
        >
          {save.error && (
            <Alert color="red" role="alert">
              {save.error.message}
            </Alert>
          )}
          <Group>
            <Button loading={save.isPending} disabled={!master} onClick={() => save.mutate()}>
              {i18n.t("Save the role")}
            </Button>
            {own.length > 0 && (
              <Button variant="default" onClick={() => setDraft(own)}>
                {i18n.t("Leave it as it was")}
              </Button>
            )}
          </Group>
        </Consequences>
      )}
    </Stack>
  );
}

const written = (r: Right) => ({
  ...Object.fromEntries(actions.map((a) => [a, r[a]])),
  hidden: r.hidden,
  fixed: r.fixed,
  only: r.only,
  two_proofs: r.twoProofs,
});

// changes are the edits that make of a role's rights what they are to be.
function changes(was: Right[], is: Right[]): Op[] {
  const gone = was.filter((old) => !is.some((r) => r.id === old.id));
  return [
    ...gone.map((r): Op => ({ op: "delete", entity: "right", record: r.id, seen: r.token })),
    ...is.flatMap((r): Op[] => {
      if (!r.id) return [{ op: "create", entity: "right", fields: { role: r.role, entity: r.entity, ...written(r) } }];
      const old = was.find((o) => o.id === r.id);
      const same = old && JSON.stringify(written(old)) === JSON.stringify(written(r));
      return same ? [] : [{ op: "patch", entity: "right", record: r.id, seen: r.token, fields: written(r) }];
    }),
  ];
}
