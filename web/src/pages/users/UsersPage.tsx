import { i18n } from "@lingui/core";
import { Badge, Button, Group, Select, Stack, Table, Text, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useSearch } from "@tanstack/react-router";
import { useState } from "react";
import { type SignInStatus, type User, useSignIns, useUsers } from "../../api/users";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { Icon } from "../../ui/Icon";
import { AnchorLink } from "../../ui/links";
import { PageHeader } from "../../ui/Panel";
import { formatRelativeTime } from "../../ui/relativeTime";
import { InviteDialog } from "./InviteDialog";
import { signInMethodOf } from "./signInMethod";

// UsersPage lists users with their roles and sign-in methods.
export function UsersPage() {
  const users = useUsers();
  const signIns = useSignIns();
  const isMaster = useIsMaster();
  const [query, setQuery] = useState("");
  const [status, setStatus] = useState("active");
  const [inviteDialogOpen, dialog] = useDisclosure("invite" in useSearch({ strict: false }));
  const filtered = (users.data ?? []).filter(
    (u) => matchesStatus(u, signIns.data?.get(u.id), status) && matchesQuery(u, query),
  );
  return (
    <Stack>
      <PageHeader
        title={i18n.t("Users")}
        actions={
          <Button onClick={dialog.open} disabled={!isMaster} leftSection={<Icon name="plus" />}>
            {i18n.t("Invite users")}
          </Button>
        }
      />
      <HeadOfficeNotice />
      <ErrorAlert error={users.error} />
      <Group align="end">
        <TextInput
          flex="1 1 14rem"
          maw={360}
          label={i18n.t("Search")}
          placeholder={i18n.t("Name, email, role, site, or team")}
          value={query}
          onChange={(e) => setQuery(e.currentTarget.value)}
        />
        <Select
          label={i18n.t("Status")}
          w={220}
          allowDeselect={false}
          value={status}
          onChange={(value) => setStatus(value ?? "active")}
          data={[
            { value: "active", label: i18n.t("Active users") },
            { value: "without2fa", label: i18n.t("Users without 2FA") },
            { value: "withoutRole", label: i18n.t("Users without a role") },
            { value: "inactive", label: i18n.t("Deactivated users") },
          ]}
        />
      </Group>
      <Text size="sm" role="status">
        {users.data && i18n.t("{n, plural, =0 {No users} one {# user} other {# users}}", { n: filtered.length })}
      </Text>
      {filtered.length > 0 && (
        <Table highlightOnHover aria-label={i18n.t("Users")}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Full name")}</Table.Th>
              <Table.Th>{i18n.t("Roles")}</Table.Th>
              <Table.Th visibleFrom="sm">{i18n.t("Site and team")}</Table.Th>
              <Table.Th visibleFrom="md">{i18n.t("Sign-in method")}</Table.Th>
              <Table.Th visibleFrom="sm">{i18n.t("Last seen")}</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {filtered.map((u) => (
              <UserRow key={u.id} user={u} signIn={signIns.data?.get(u.id)} />
            ))}
          </Table.Tbody>
        </Table>
      )}
      {inviteDialogOpen && isMaster && <InviteDialog onClose={dialog.close} />}
    </Stack>
  );
}

function UserRow({ user, signIn }: { user: User; signIn?: SignInStatus }) {
  const method = signInMethodOf(signIn);
  return (
    <Table.Tr>
      <Table.Td style={{ overflowWrap: "anywhere" }}>
        <AnchorLink to="/admin/users/$id" params={{ id: user.id }} fw={500}>
          {user.name || user.email}
        </AnchorLink>
        <Text size="sm" c="dimmed">
          {user.email}
        </Text>
      </Table.Td>
      <Table.Td>
        <Group gap={4}>
          {user.roles.map((role) => (
            <Badge key={role} variant="default" tt="none">
              {role}
            </Badge>
          ))}
          {user.roles.length === 0 && <Text size="sm">{i18n.t("No role")}</Text>}
        </Group>
      </Table.Td>
      <Table.Td visibleFrom="sm">{[user.site, user.team].filter(Boolean).join(" · ")}</Table.Td>
      <Table.Td visibleFrom="md">
        <Badge variant="dot" color={method.color} tt="none">
          {method.text}
        </Badge>
      </Table.Td>
      <Table.Td visibleFrom="sm">
        {signIn?.signed_in ? i18n.t("Signed in") : signIn?.last_seen_at ? formatRelativeTime(signIn.last_seen_at) : "–"}
      </Table.Td>
    </Table.Tr>
  );
}

function matchesStatus(user: User, signIn: SignInStatus | undefined, status: string): boolean {
  if (status === "inactive") return !user.active;
  return (
    user.active &&
    (status !== "without2fa" || !signInMethodOf(signIn).strong) &&
    (status !== "withoutRole" || user.roles.length === 0)
  );
}

function matchesQuery(user: User, query: string): boolean {
  const text = [user.name, user.email, user.site, user.team, user.title, ...user.roles].join(" ").toLocaleLowerCase();
  return query
    .toLocaleLowerCase()
    .split(/\s+/)
    .every((word) => text.includes(word));
}
