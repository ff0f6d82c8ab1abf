import { i18n } from "@lingui/core";
import { Alert, Anchor, Badge, Button, Group, Modal, Select, Stack, Table, TextInput, Title } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { Link, useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { useUsers } from "../../api/people";
import { type Right, rolesIn, useRights } from "../../api/rights";
import { Icon } from "../../shell/Icon";
import { HeadOffice, useHeadOffice } from "../../ui/HeadOffice";
import { Why } from "./Why";
import { aboutRole } from "./words";

// RolesPage lists the roles with who has them, and says why somebody may do something.
export function RolesPage() {
  const rights = useRights();
  const users = useUsers();
  const master = useHeadOffice();
  const [open, dialog] = useDisclosure();
  const roles = rolesIn(rights.data ?? []);
  const people = (role: string) =>
    (users.data ?? []).filter(
      (u) => u.active && (u.roles.includes(role) || (role === "unassigned" && u.roles.length === 0)),
    );
  return (
    <Stack maw={960}>
      <Group justify="space-between">
        <Title order={1}>{i18n.t("Roles")}</Title>
        <Button onClick={dialog.open} disabled={!master} leftSection={<Icon name="plus" />}>
          {i18n.t("New role")}
        </Button>
      </Group>
      <HeadOffice />
      {rights.error && <Alert color="red">{rights.error.message}</Alert>}
      {mayAll(rights.data) && people("unassigned").length > 0 && (
        <Alert color="yellow">
          {i18n.t(
            "{n, plural, one {# person has} other {# people have}} no role, and may do everything. Give them roles, then close the role “unassigned”.",
            { n: people("unassigned").length },
          )}
        </Alert>
      )}
      {roles.length > 0 && (
        <Table highlightOnHover aria-label={i18n.t("Roles")}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Role")}</Table.Th>
              <Table.Th visibleFrom="sm">{i18n.t("For")}</Table.Th>
              <Table.Th>{i18n.t("Who has it")}</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {roles.map((role) => (
              <Table.Tr key={role}>
                <Table.Td>
                  <Group gap="xs">
                    <Anchor component={Link} to={`/admin/roles/${encodeURIComponent(role)}`} fw={500}>
                      {role}
                    </Anchor>
                    {rights.data?.some((r) => r.role === role && r.twoProofs) && (
                      <Badge variant="default" tt="none">
                        {i18n.t("two proofs")}
                      </Badge>
                    )}
                  </Group>
                </Table.Td>
                <Table.Td visibleFrom="sm">{aboutRole(role)}</Table.Td>
                <Table.Td>{named(people(role).map((u) => u.name))}</Table.Td>
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      )}
      <Why />
      {open && <NewRole roles={roles} onClose={dialog.close} />}
    </Stack>
  );
}

// mayAll reports whether who has no role may do everything, as before there were roles.
const mayAll = (rights: Right[] = []) =>
  rights.some((r) => r.role === "unassigned" && r.entity === "*" && r.read === "all" && r.edit === "all");

const named = (names: string[]): string =>
  names.length > 3
    ? i18n.t("{some} and {n} more", { some: names.slice(0, 3).join(", "), n: names.length - 3 })
    : names.join(", ") || "–";

function NewRole({ roles, onClose }: { roles: string[]; onClose: () => void }) {
  const [name, setName] = useState("");
  const [from, setFrom] = useState<string | null>(null);
  const go = useNavigate();
  const plain = name.trim().toLowerCase().replace(/\s+/g, "_");
  const taken = roles.includes(plain);
  return (
    <Modal opened onClose={onClose} title={i18n.t("New role")}>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          if (!taken) go({ to: `/admin/roles/${encodeURIComponent(plain)}`, search: (from ? { from } : {}) as never });
        }}
      >
        <Stack>
          <TextInput
            data-autofocus
            required
            maxLength={64}
            label={i18n.t("Name")}
            value={name}
            onChange={(e) => setName(e.currentTarget.value)}
            error={taken && i18n.t("There is a role of this name.")}
          />
          <Select
            label={i18n.t("Begin as a copy of")}
            clearable
            data={roles}
            value={from}
            onChange={setFrom}
            placeholder={i18n.t("nothing: it may do nothing yet")}
          />
          <Button type="submit" disabled={plain === "" || taken}>
            {i18n.t("Go on")}
          </Button>
        </Stack>
      </form>
    </Modal>
  );
}
