import { i18n } from "@lingui/core";
import { ActionIcon, Alert, Anchor, AppShell, Burger, Kbd, UnstyledButton } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { Link, Outlet, useNavigate, useRouter } from "@tanstack/react-router";
import { Suspense, useEffect, useState } from "react";
import { useBookmarks } from "../api/bookmarks";
import { Problem } from "../api/client";
import { useSession } from "../api/currentUser";
import { hasMoved, queryClient, schemaQuery, useDifferingServerTime, useStatus } from "../api/hooks";
import { startLiveUpdates } from "../api/live";
import { useReauthPrompt } from "../api/reauth";
import { useUserName } from "../api/records";
import { useViews } from "../api/views";
import { QuickCreate } from "../ui/form/NewButton";
import { Icon } from "../ui/Icon";
import { lazy } from "../ui/lazy";
import { modifierKey } from "./modifierKey";
import { Navigation } from "./Navigation";
import { NewMenu } from "./NewMenu";
import { NotificationBell, NotificationList } from "./NotificationBell";
import { OutageBanner } from "./OutageBanner";
import { PageTracker } from "./PageTracker";
import { blockOversizedPastes } from "./paste";
import { useRemainingSteps } from "./preferences";
import { SiteBadge, SyncDetails } from "./SiteBadge";
import { type Screen, screenOf } from "./screens";
import classes from "./shell.module.css";
import { useShortcuts } from "./shortcuts";
import { PreferenceInputs, UserMenu } from "./UserMenu";

const Palette = lazy(() => import("./Palette").then((m) => ({ default: m.Palette })));
const ShortcutsDialog = lazy(() => import("./ShortcutsDialog").then((m) => ({ default: m.ShortcutsDialog })));
const ReauthDialog = lazy(() => import("./ReauthDialog").then((m) => ({ default: m.ReauthDialog })));
const NextStep = lazy(() => import("../pages/home/Checklist").then((m) => ({ default: m.NextStep })));
const Help = lazy(() => import("./Help").then((m) => ({ default: m.Help })));
const Problems = lazy(() => import("./problems/Problems").then((m) => ({ default: m.Problems })));
const Telephony = lazy(() => import("./Telephony").then((m) => ({ default: m.Telephony })));
const DemoControls = lazy(() => import("./DemoControls").then((m) => ({ default: m.DemoControls })));

// preloadDialogs loads the code of the dialogs 2 seconds after startup, so that they can open even if the
// node becomes unreachable. It returns a function that cancels the timer.
function preloadDialogs() {
  const timer = window.setTimeout(() => {
    for (const dialog of [
      Help,
      Palette,
      ShortcutsDialog,
      NotificationList,
      QuickCreate,
      PreferenceInputs,
      ReauthDialog,
      SyncDetails,
    ])
      dialog.preload?.();
  }, 2_000);
  return () => window.clearTimeout(timer);
}

// StatusWarnings is a component of its own, so that polling the status does not rerender the shell.
function StatusWarnings() {
  const { data: status, error } = useStatus();
  const hasProblems = status?.problems || status?.mail_error || (status?.lease && status.lease.state !== "open");
  const differingTime = useDifferingServerTime();
  if (hasMoved(error)) {
    // The host redirects every page to the new address.
    return (
      <Alert color="yellow" mb="md" role="status">
        {i18n.t("Your organization has moved to another server. This page can no longer save changes.")}{" "}
        <Anchor inherit underline="always" href={location.pathname + location.search}>
          {i18n.t("Open the new address")}
        </Anchor>
      </Alert>
    );
  }
  return <Suspense>{status && (hasProblems || differingTime) && <Problems status={status} />}</Suspense>;
}

// useLiveUpdates keeps displayed data up to date, until the organization moves. It pauses when the session ends.
// After the next sign-in it refetches everything, because changes were missed.
function useLiveUpdates(sessionEnded: boolean) {
  const moved = hasMoved(useStatus().error);
  useEffect(() => {
    if (sessionEnded) return () => void queryClient.invalidateQueries({}, { cancelRefetch: false });
    return moved ? undefined : startLiveUpdates();
  }, [moved, sessionEnded]);
}

// Shell is the layout around every page.
export function Shell() {
  const [menuOpen, menu] = useDisclosure();
  const [shortcutsOpen, shortcutsDialog] = useDisclosure();
  const [paletteOpenCount, setPaletteOpenCount] = useState(0);
  const [helpScreen, setHelpScreen] = useState<Screen>();
  const { data: session, isFetched: sessionLoaded } = useSession();
  const schema = useQuery({ ...schemaQuery, refetchInterval: schemaQuery.staleTime }); // so that no click has to refetch it
  const [remainingSteps] = useRemainingSteps();
  const reauthPrompt = useReauthPrompt();
  const hasNoRole = schema.error instanceof Problem && schema.error.code === "no_role";
  const navigate = useNavigate();
  const router = useRouter();
  const currentPath = () => router.state.location.pathname; // read on demand, so navigation does not rerender the shell
  useUserName(); // preload once for all pages
  useBookmarks("follow");
  useViews();
  const openPalette = () => setPaletteOpenCount(paletteOpenCount + 1);
  useEffect(preloadDialogs, []);
  useLiveUpdates(reauthPrompt?.reason === "ended");
  useEffect(blockOversizedPastes, []);
  useEffect(() => {
    if (session?.pending_mfa) window.location.assign("/signin/account");
  }, [session?.pending_mfa]);
  useShortcuts((command) => {
    const entity = currentPath().split("/")[1];
    if (command === "openPalette") openPalette();
    else if (command === "showShortcuts") shortcutsDialog.open();
    else if (command !== "new") navigate({ to: command as string });
    else if (entity && schema.data?.entities.some((e) => e.name === entity))
      navigate({ to: "/$entity/new", params: { entity } });
  });
  return (
    <AppShell
      header={{ height: 48 }}
      navbar={{ width: 208, breakpoint: "sm", collapsed: { mobile: !menuOpen } }}
      padding={{ base: "sm", sm: "md" }}
    >
      <a href="#main" className={classes.skip}>
        {i18n.t("Skip to main content")}
      </a>
      <AppShell.Header>
        <div className={classes.header}>
          <Burger opened={menuOpen} onClick={menu.toggle} hiddenFrom="sm" size="sm" aria-label={i18n.t("Menu")} />
          <Link to="/" className={classes.name} aria-label="Tradepost">
            <img src={`${import.meta.env.BASE_URL}icon.svg`} width={24} height={24} alt="" />
            <span className={classes.wide}>Tradepost</span>
          </Link>
          <UnstyledButton className={classes.find} onClick={openPalette} aria-keyshortcuts="Control+K Meta+K">
            <Icon name="search" />
            <span>{i18n.t("Search")}</span>
            <Kbd size="xs" visibleFrom="sm">
              {modifierKey} K
            </Kbd>
          </UnstyledButton>
          {session?.method === "demo" && (
            <Suspense>
              <DemoControls />
            </Suspense>
          )}
          <SiteBadge />
          <NewMenu />
          <NotificationBell />
          <ActionIcon
            variant="subtle"
            color="gray"
            size="lg"
            visibleFrom="xs"
            aria-label={i18n.t("Help for this page")}
            onClick={() => setHelpScreen(screenOf(currentPath()))}
          >
            <Icon name="help" size={18} />
          </ActionIcon>
          <UserMenu onShowShortcuts={shortcutsDialog.open} />
        </div>
      </AppShell.Header>
      <AppShell.Navbar className={classes.navbar} aria-label={i18n.t("Main navigation")}>
        <Navigation onNavigate={menu.close} />
      </AppShell.Navbar>
      <AppShell.Main id="main" tabIndex={-1}>
        <OutageBanner />
        <StatusWarnings />
        <Suspense>{remainingSteps.length > 0 && <NextStep />}</Suspense>
        <Suspense>
          {paletteOpenCount > 0 && (
            <Palette openCount={paletteOpenCount} onShowShortcuts={shortcutsDialog.open} onHelp={setHelpScreen} />
          )}
          {helpScreen && <Help screen={helpScreen} onClose={() => setHelpScreen(undefined)} />}
          {shortcutsOpen && <ShortcutsDialog onClose={shortcutsDialog.close} />}
        </Suspense>
        {hasNoRole && (
          <Alert color="yellow" title={i18n.t("No access")}>
            {i18n.t("You do not have a role yet. Ask an administrator to assign one, then reload this page.")}
          </Alert>
        )}
        {sessionLoaded && !hasNoRole && <Outlet />}
      </AppShell.Main>
      <Suspense>{schema.data && <Telephony />}</Suspense>
      <PageTracker />
      <Suspense>{reauthPrompt && <ReauthDialog />}</Suspense>
    </AppShell>
  );
}
