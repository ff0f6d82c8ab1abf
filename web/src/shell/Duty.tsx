import { i18n } from "@lingui/core";
import { Alert, Anchor, Stack, Title } from "@mantine/core";
import { Link, Outlet, useRouterState } from "@tanstack/react-router";
import { useSession } from "../api/who";
import { duties } from "../ui/administration";

// Duty shows a page of the administration to whom it is for, and tells others whom to ask.
export function Duty() {
  const { data: session } = useSession();
  const path = useRouterState({ select: (s) => s.location.pathname.replace(/^\/app(?=\/)/, "") });
  const duty = duties().find((d) => path === d.to || path.startsWith(`${d.to}/`));
  if (!session) return null;
  if (!duty?.power || session.may?.includes(duty.power)) return <Outlet />;
  return (
    <Stack maw={720}>
      <Title order={1}>{duty.label}</Title>
      <Alert color="blue" title={i18n.t("This page is not for your role")}>
        {i18n.t("Ask an administrator to do it for you. If it cannot wait, you can ask for another role for an hour.")}{" "}
        <Anchor component={Link} to="/admin/emergencies" inherit underline="always">
          {i18n.t("Emergencies")}
        </Anchor>
      </Alert>
    </Stack>
  );
}
