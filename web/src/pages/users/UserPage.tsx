import { i18n } from "@lingui/core";
import { Alert, Anchor, Badge, Button, Card, Group, Stack, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Link, useParams } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { queries } from "../../api/hooks";
import { type User, useSignIns, useUsers } from "../../api/people";
import { change } from "../../api/records";
import { useMay } from "../../api/who";
import { HeadOffice, useHeadOffice } from "../../ui/HeadOffice";
import { Leave } from "./Leave";
import { Place, type Placed } from "./Place";
import { SignsIn } from "./SignsIn";

// UserPage is what an administrator does for one user.
export function UserPage() {
  const { id = "" } = useParams({ strict: false });
  const users = useUsers();
  const signIns = useSignIns();
  const user = users.data?.find((u) => u.id === id);
  const audits = useMay("audit");
  if (!user) {
    return users.data || users.error ? (
      <Stack>
        <Title order={1}>{i18n.t("Users")}</Title>
        <Alert color="red">{users.error?.message ?? i18n.t("There is no such user, or not any more.")}</Alert>
      </Stack>
    ) : null;
  }
  return (
    <Stack maw={860}>
      <div>
        <Anchor component={Link} to="/admin/users" size="sm">
          {i18n.t("Users")}
        </Anchor>
        <Group gap="sm">
          <Title order={1}>{user.name || user.email}</Title>
          {!user.active && <Badge color="gray">{i18n.t("has left")}</Badge>}
        </Group>
        <Text>{[user.email, user.title].filter(Boolean).join(" · ")}</Text>
      </div>
      <HeadOffice />
      <Part title={i18n.t("What this person may do")}>
        <Rights key={user.token} user={user} />
      </Part>
      {user.active && (
        <Part title={i18n.t("Signing in")}>
          <SignsIn user={user} signIn={signIns.data?.get(user.id)} />
        </Part>
      )}
      <Part title={user.active ? i18n.t("When somebody leaves") : i18n.t("This person has left")}>
        <Leave user={user} />
      </Part>
      <Group>
        {audits && (
          <Anchor component={Link} to="/admin/audit" search={{ actor: user.email } as never}>
            {i18n.t("What this person has seen and done")}
          </Anchor>
        )}
        <Anchor component={Link} to={`/user/${user.id}`}>
          {i18n.t("Telephone, language and the rest")}
        </Anchor>
      </Group>
    </Stack>
  );
}

function Part({ title, children }: { title: string; children: ReactNode }) {
  return (
    <Card withBorder component="section" aria-label={title}>
      <Stack gap="sm">
        <Title order={2} size="h4">
          {title}
        </Title>
        {children}
      </Stack>
    </Card>
  );
}

function Rights({ user }: { user: User }) {
  const was: Placed = { roles: user.roles, site: user.site, team: user.team };
  const [placed, setPlaced] = useState(was);
  const master = useHeadOffice();
  const save = useMutation({
    mutationFn: () =>
      change("user", user.id, user.token, {
        roles: placed.roles,
        site: placed.site || null,
        team: placed.team.trim() || null,
      }),
    onSuccess: () => queries.invalidateQueries({ queryKey: ["list", "user"] }),
  });
  const same = JSON.stringify(placed) === JSON.stringify(was);
  return (
    <>
      <Place value={placed} onChange={setPlaced} disabled={!master} />
      {save.error && (
        <Alert color="red" role="alert">
          {save.error.message}
        </Alert>
      )}
      <Group>
        <Button disabled={same || !master} loading={save.isPending} onClick={() => save.mutate()}>
          {i18n.t("Save")}
        </Button>
        <Anchor component={Link} to="/admin/roles" search={{ user: user.id } as never} size="sm">
          {i18n.t("Why may this person see a record?")}
        </Anchor>
      </Group>
    </>
  );
}
