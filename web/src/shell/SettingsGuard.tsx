import { i18n } from "@lingui/core";
import { Alert, Stack } from "@mantine/core";
import { Outlet, useRouterState } from "@tanstack/react-router";
import { useSession } from "../api/currentUser";
import { AnchorLink } from "../ui/links";
import { PageHeader } from "../ui/Panel";
import { settingsPages } from "../ui/settingsPages";

// SettingsGuard renders a settings page if the user has the required privilege, and otherwise explains how
// to get access.
export function SettingsGuard() {
  const { data: session } = useSession();
  const path = useRouterState({ select: (s) => s.location.pathname.replace(/^\/app(?=\/)/, "") });
  const page = settingsPages().find((candidate) => path === candidate.to || path.startsWith(`${candidate.to}/`));
  if (!session) return null;
  if (!page?.privilege || session.privileges?.includes(page.privilege)) return <Outlet />;
  return (
    <Stack maw={720}>
      <PageHeader title={page.label} />
      <Alert color="blue" title={i18n.t("You do not have access to this page")}>
        {i18n.t("Contact an administrator. In an emergency, you can request an additional role for one hour.")}{" "}
        <AnchorLink to="/admin/break-glass" inherit underline="always">
          {i18n.t("Break-glass access")}
        </AnchorLink>
      </Alert>
    </Stack>
  );
}
