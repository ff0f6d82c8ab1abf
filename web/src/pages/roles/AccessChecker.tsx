import { i18n } from "@lingui/core";
import { Card, Group, Select, Stack, Table, Text, Title } from "@mantine/core";
import { useSearch } from "@tanstack/react-router";
import { useState } from "react";
import { useSchema } from "../../api/hooks";
import { type AccessExplanation, type AccessReason, useAccessExplanation } from "../../api/permissions";
import { useUsers } from "../../api/users";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { InputLink } from "../../ui/InputLink";
import { labelOf } from "../../ui/labels";
import { actionLabel } from "./labels";

// AccessChecker shows what a user can do with a record and which roles allow it.
export function AccessChecker() {
  const initialUser = useSearch({ from: "/administration/admin/roles" }).user ?? null;
  const [user, setUser] = useState(initialUser);
  const [entity, setEntity] = useState("account");
  const [record, setRecord] = useState<{ id: string; title: string } | null>(null);
  const users = useUsers();
  const schema = useSchema();
  const explanation = useAccessExplanation(user ?? "", entity, record?.id ?? "");
  const userName = users.data?.find((u) => u.id === user)?.name ?? "";
  const entityDefinition = schema.data?.entities.find((e) => e.name === entity);
  return (
    <Card withBorder component="section" aria-labelledby="access-check">
      <Stack gap="sm">
        <Title order={2} size="h4" id="access-check">
          {i18n.t("Check record access")}
        </Title>
        <Group align="end">
          <Select
            flex="1 1 12rem"
            label={i18n.t("User")}
            searchable
            value={user}
            onChange={setUser}
            data={(users.data ?? []).map((u) => ({ value: u.id, label: u.name || u.email }))}
          />
          <Select
            flex="1 1 10rem"
            label={i18n.t("Object")}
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
              value={record}
              onChange={setRecord}
            />
          </div>
        </Group>
        <ErrorAlert error={explanation.error} />
        <div aria-live="polite">
          {explanation.data && record && entityDefinition && (
            <AccessResult explanation={explanation.data} userName={userName} entity={entityDefinition} />
          )}
        </div>
      </Stack>
    </Card>
  );
}

function AccessResult(props: {
  explanation: AccessExplanation;
  userName: string;
  entity: { fields: { name: string; label: string }[] };
}) {
  const { explanation, userName, entity } = props;
  const joinFieldLabels = (names: string[]) =>
    names.map((name) => entity.fields.find((f) => f.name === name)?.label ?? name).join(", ");
  if (explanation.unrestricted) {
    return (
      <Text>
        {i18n.t("{who} has full access through the role {roles}.", {
          who: userName,
          roles: explanation.roles.join(", ") || "–",
        })}
      </Text>
    );
  }
  return (
    <>
      <Table aria-label={i18n.t("Permissions for {who}", { who: userName })} mb="xs">
        <Table.Tbody>
          {explanation.reasons.map((r) => (
            <Table.Tr key={r.action}>
              <Table.Th scope="row" w="8rem">
                {actionLabel(r.action)}
              </Table.Th>
              <Table.Td w="4rem" fw={600} c={r.allowed ? "var(--mantine-color-green-text)" : undefined}>
                {r.allowed ? i18n.t("Yes") : i18n.t("No")}
              </Table.Td>
              <Table.Td>{describeReason(r, explanation.roles)}</Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
      {explanation.hidden.length > 0 && (
        <Text size="sm">{i18n.t("Hidden fields: {fields}", { fields: joinFieldLabels(explanation.hidden) })}</Text>
      )}
      {explanation.read_only.length > 0 && (
        <Text size="sm">
          {i18n.t("Read-only fields: {fields}", { fields: joinFieldLabels(explanation.read_only) })}
        </Text>
      )}
    </>
  );
}

function describeReason(r: AccessReason, userRoles: string[]): string {
  const role = r.roles.join(", ") || userRoles.join(", ");
  if (!role) return i18n.t("A user without a role has no access.");
  switch (r.basis) {
    case "all":
      return i18n.t("The {role} role allows this for all records.", { role });
    case "territory":
      return i18n.t(
        "The {role} role allows this for records in the site’s territories. This record is in one of them.",
        { role },
      );
    case "team":
      return i18n.t("The {role} role allows this for team records, and a teammate owns this one.", { role });
    case "own":
      return i18n.t("The {role} role allows this for owned records, and the user owns this one.", { role });
    case "shared":
      return i18n.t("This record was shared with the user.");
    case "none":
      return i18n.t("The {role} role does not allow this for any record.", { role });
    case "beyond":
      switch (r.level) {
        case "own":
          return i18n.t("The {role} role allows this only for owned records, and the user does not own this one.", {
            role,
          });
        case "team":
          return i18n.t(
            "The {role} role allows this only for team records. This record does not belong to the user’s team.",
            { role },
          );
        default:
          return i18n.t(
            "The {role} role allows this only for records in the site’s territories. This record is outside them.",
            { role },
          );
      }
  }
}
