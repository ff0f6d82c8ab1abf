import { i18n } from "@lingui/core";
import { Alert, Badge, Button, Group, Modal, Select, Stack, Table, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { rolesIn, usePermissions } from "../../api/permissions";
import { useUsers } from "../../api/users";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { Icon } from "../../ui/Icon";
import { AnchorLink } from "../../ui/links";
import { PageHeader } from "../../ui/Panel";
import { AccessChecker } from "./AccessChecker";
import { roleDescription } from "./labels";

// RolesPage lists the roles and their users, and includes the access checker.
export function RolesPage() {
  const permissions = usePermissions();
  const users = useUsers();
  const isMaster = useIsMaster();
  const [open, dialog] = useDisclosure();
  const roles = rolesIn(permissions.data ?? []);
  const activeUsers = (users.data ?? []).filter((u) => u.active);
  const activeUsersWithRole = (role: string) => activeUsers.filter((u) => u.roles.includes(role));
  const usersWithoutRole = activeUsers.filter((u) => !u.roles.some((role) => roles.includes(role)));
  return (
    <Stack maw={960}>
      <PageHeader
        title={i18n.t("Roles and permissions")}
        actions={
          <Button onClick={dialog.open} disabled={!isMaster} leftSection={<Icon name="plus" />}>
            {i18n.t("New role")}
          </Button>
        }
      />
      <HeadOfficeNotice />
      <ErrorAlert error={permissions.error} />
      {permissions.data && usersWithoutRole.length > 0 && (
        <Alert color="yellow">
          {i18n.t("These users have no role, and so no access: {names}", {
            names: truncateList(usersWithoutRole.map((u) => u.name)),
          })}
        </Alert>
      )}
      {roles.length > 0 && (
        <Table highlightOnHover aria-label={i18n.t("Roles")}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Role")}</Table.Th>
              <Table.Th visibleFrom="sm">{i18n.t("Description")}</Table.Th>
              <Table.Th>{i18n.t("Users")}</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {roles.map((role) => (
              <Table.Tr key={role}>
                <Table.Td>
                  <Group gap="xs">
                    <AnchorLink to="/admin/roles/$role" params={{ role }} fw={500}>
                      {role}
                    </AnchorLink>
                    {permissions.data?.some((permission) => permission.role === role && permission.requireMfa) && (
                      <Badge variant="default" tt="none">
                        {i18n.t("2FA required")}
                      </Badge>
                    )}
                  </Group>
                </Table.Td>
                <Table.Td visibleFrom="sm">{roleDescription(role)}</Table.Td>
                <Table.Td>{truncateList(activeUsersWithRole(role).map((u) => u.name))}</Table.Td>
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      )}
      <AccessChecker />
      {open && <NewRoleDialog roles={roles} onClose={dialog.close} />}
    </Stack>
  );
}

const truncateList = (names: string[]): string =>
  names.length > 3
    ? i18n.t("{some} and {n} more", { some: names.slice(0, 3).join(", "), n: names.length - 3 })
    : names.join(", ") || "–";

function NewRoleDialog({ roles, onClose }: { roles: string[]; onClose: () => void }) {
  const [name, setName] = useState("");
  const [from, setFrom] = useState<string | null>(null);
  const navigate = useNavigate();
  const normalizedName = name.trim().toLowerCase().replace(/\s+/g, "_");
  const nameTaken = roles.includes(normalizedName);
  return (
    <Modal opened onClose={onClose} title={i18n.t("New role")}>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          if (!nameTaken)
            navigate({
              to: "/admin/roles/$role",
              params: { role: normalizedName },
              search: from ? { from } : {},
            });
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
            error={nameTaken && i18n.t("A role with this name already exists.")}
          />
          <Select
            label={i18n.t("Copy permissions from")}
            clearable
            data={roles}
            value={from}
            onChange={setFrom}
            placeholder={i18n.t("None (start with no permissions)")}
          />
          <Button type="submit" disabled={normalizedName === "" || nameTaken}>
            {i18n.t("Continue")}
          </Button>
        </Stack>
      </form>
    </Modal>
  );
}
