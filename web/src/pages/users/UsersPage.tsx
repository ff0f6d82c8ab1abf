import { i18n } from "@lingui/core";
import { Alert, Anchor, Badge, Button, Group, Select, Stack, Table, Text, TextInput, Title } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { type SignIn, type User, useSignIns, useUsers } from "../../api/people";
import { Icon } from "../../shell/Icon";
import { ago } from "../../ui/ago";
import { HeadOffice, useHeadOffice } from "../../ui/HeadOffice";
import { Invite } from "./Invite";
import { proofOf } from "./proof";

// UsersPage lists who works here, with their roles and how they sign in.
export function UsersPage() {
  const users = useUsers();
  const signIns = useSignIns();
  const master = useHeadOffice();
  const [words, setWords] = useState("");
  const [which, setWhich] = useState("active");
  const [open, dialog] = useDisclosure();
  const shown = (users.data ?? []).filter((u) => fits(u, signIns.data?.get(u.id), which) && says(u, words));
  return (
    <Stack>
      <Group justify="space-between">
        <Title order={1}>{i18n.t("Users")}</Title>
        <Button onClick={dialog.open} disabled={!master} leftSection={<Icon name="plus" />}>
          {i18n.t("Invite somebody")}
        </Button>
      </Group>
      <HeadOffice />
      {users.error && <Alert color="red">{users.error.message}</Alert>}
      <Group align="end">
        <TextInput
          flex="1 1 14rem"
          maw={360}
          label={i18n.t("Find")}
          placeholder={i18n.t("Name, address, role, site or team")}
          value={words}
          onChange={(e) => setWords(e.currentTarget.value)}
        />
        <Select
          label={i18n.t("Who")}
          w={220}
          allowDeselect={false}
          value={which}
          onChange={(value) => setWhich(value ?? "active")}
          data={[
            { value: "active", label: i18n.t("Who works here") },
            { value: "weak", label: i18n.t("Without a second proof") },
            { value: "none", label: i18n.t("Without a role") },
            { value: "left", label: i18n.t("Who has left") },
          ]}
        />
      </Group>
      <Text size="sm" role="status">
        {users.data && i18n.t("{n, plural, =0 {Nobody} one {# person} other {# people}}", { n: shown.length })}
      </Text>
      {shown.length > 0 && (
        <Table highlightOnHover aria-label={i18n.t("Users")}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Name")}</Table.Th>
              <Table.Th>{i18n.t("Roles")}</Table.Th>
              <Table.Th visibleFrom="sm">{i18n.t("Site and team")}</Table.Th>
              <Table.Th visibleFrom="md">{i18n.t("Signs in with")}</Table.Th>
              <Table.Th visibleFrom="sm">{i18n.t("Last here")}</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {shown.map((u) => (
              <Row key={u.id} user={u} signIn={signIns.data?.get(u.id)} />
            ))}
          </Table.Tbody>
        </Table>
      )}
      {open && <Invite onClose={dialog.close} />}
    </Stack>
  );
}

function Row({ user, signIn }: { user: User; signIn?: SignIn }) {
  const proof = proofOf(signIn);
  return (
    <Table.Tr>
      <Table.Td style={{ overflowWrap: "anywhere" }}>
        <Anchor component={Link} to={`/admin/users/${user.id}`} fw={500}>
          {user.name || user.email}
        </Anchor>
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
          {user.roles.length === 0 && <Text size="sm">{i18n.t("no role")}</Text>}
        </Group>
      </Table.Td>
      <Table.Td visibleFrom="sm">{[user.site, user.team].filter(Boolean).join(" · ")}</Table.Td>
      <Table.Td visibleFrom="md">
        <Badge variant="dot" color={proof.color} tt="none">
          {proof.text}
        </Badge>
      </Table.Td>
      <Table.Td visibleFrom="sm">{signIn?.now ? i18n.t("signed in") : signIn?.seen ? ago(signIn.seen) : "–"}</Table.Td>
    </Table.Tr>
  );
}

function fits(user: User, signIn: SignIn | undefined, which: string): boolean {
  if (which === "left") return !user.active;
  return user.active && (which !== "weak" || !proofOf(signIn).strong) && (which !== "none" || user.roles.length === 0);
}

function says(user: User, words: string): boolean {
  const text = [user.name, user.email, user.site, user.team, user.title, ...user.roles].join(" ").toLocaleLowerCase();
  return words
    .toLocaleLowerCase()
    .split(/\s+/)
    .every((word) => text.includes(word));
}
