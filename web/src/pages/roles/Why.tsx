import { i18n } from "@lingui/core";
import { Alert, Card, Group, Select, Stack, Table, Text, Title } from "@mantine/core";
import { useSearch } from "@tanstack/react-router";
import { useState } from "react";
import { useSchema } from "../../api/hooks";
import { useUsers } from "../../api/people";
import { type Explanation, type Reason, useExplanation } from "../../api/rights";
import { InputLink } from "../../ui/InputLink";
import { labelOf } from "../../ui/labels";
import { actionLabel } from "./words";

// Why answers what one user may do with one record, and which of his roles says so.
export function Why() {
  const asked = (useSearch({ strict: false }) as { user?: string }).user ?? null;
  const [user, setUser] = useState(asked);
  const [entity, setEntity] = useState("account");
  const [record, setRecord] = useState<{ id: string; title: string } | null>(null);
  const users = useUsers();
  const schema = useSchema();
  const why = useExplanation(user ?? "", entity, record?.id ?? "");
  const who = users.data?.find((u) => u.id === user)?.name ?? "";
  const of = schema.data?.entities.find((e) => e.name === entity);
  return (
    <Card withBorder component="section" aria-labelledby="why">
      <Stack gap="sm">
        <Title order={2} size="h4" id="why">
          {i18n.t("Why may somebody see a record?")}
        </Title>
        <Group align="end">
          <Select
            flex="1 1 12rem"
            label={i18n.t("Who")}
            searchable
            value={user}
            onChange={setUser}
            data={(users.data ?? []).map((u) => ({ value: u.id, label: u.name || u.email }))}
          />
          <Select
            flex="1 1 10rem"
            label={i18n.t("Kind of record")}
            searchable
            allowDeselect={false}
            value={entity}
            onChange={(value) => {
              setEntity(value ?? "account");
              setRecord(null);
            }}
            data={(schema.data?.entities ?? [])
              .filter((e) => !e.system && !e.owned)
              .map((e) => ({ value: e.name, label: labelOf(e) }))}
          />
          <div style={{ flex: "1 1 14rem" }}>
            <InputLink
              key={entity}
              label={i18n.t("Record")}
              name="record"
              target={entity}
              typed={record}
              onType={setRecord}
            />
          </div>
        </Group>
        {why.error && <Alert color="red">{why.error.message}</Alert>}
        <div aria-live="polite">{why.data && record && of && <Answer why={why.data} who={who} entity={of} />}</div>
      </Stack>
    </Card>
  );
}

function Answer(props: { why: Explanation; who: string; entity: { fields: { name: string; label: string }[] } }) {
  const { why, who, entity } = props;
  const labels = (names: string[]) =>
    names.map((name) => entity.fields.find((f) => f.name === name)?.label ?? name).join(", ");
  if (why.open) {
    return (
      <Text>
        {i18n.t("{who} may do everything, by the role {roles}.", { who, roles: why.roles.join(", ") || "–" })}
      </Text>
    );
  }
  return (
    <>
      <Table aria-label={i18n.t("What {who} may do", { who })} mb="xs">
        <Table.Tbody>
          {why.reasons.map((r) => (
            <Table.Tr key={r.action}>
              <Table.Th scope="row" w="8rem">
                {actionLabel(r.action)}
              </Table.Th>
              <Table.Td w="4rem" fw={600} c={r.may ? "var(--mantine-color-green-text)" : undefined}>
                {r.may ? i18n.t("yes") : i18n.t("no")}
              </Table.Td>
              <Table.Td>{because(r, why.roles)}</Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
      {why.hidden.length > 0 && (
        <Text size="sm">{i18n.t("Does not see: {fields}", { fields: labels(why.hidden) })}</Text>
      )}
      {why.fixed.length > 0 && (
        <Text size="sm">{i18n.t("Sees and may not change: {fields}", { fields: labels(why.fixed) })}</Text>
      )}
    </>
  );
}

function because(r: Reason, all: string[]): string {
  const role = r.roles.join(", ") || all.join(", ") || "unassigned";
  switch (r.why) {
    case "all":
      return i18n.t("The role {role} reaches all records.", { role });
    case "territory":
      return i18n.t("The role {role} reaches the records of the branch, and this is one.", { role });
    case "team":
      return i18n.t("The role {role} reaches the records of the team, and a colleague owns this one.", { role });
    case "own":
      return i18n.t("The role {role} reaches a person’s own records, and this is one.", { role });
    case "shared":
      return i18n.t("Somebody has shared the record.");
    case "none":
      return i18n.t("The role {role} does not allow it for any record.", { role });
    case "beyond":
      switch (r.level) {
        case "own":
          return i18n.t("The role {role} allows it for own records only, and this is somebody else’s.", { role });
        case "team":
          return i18n.t("The role {role} allows it for records of the team only, and this one is not.", { role });
        default:
          return i18n.t("The role {role} allows it for records of the branch only, and this one is not.", { role });
      }
  }
}
