import { i18n } from "@lingui/core";
import { ActionIcon, AppShell, Burger, Kbd, ScrollArea, UnstyledButton } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { Link, Outlet, useNavigate, useRouter } from "@tanstack/react-router";
import { Suspense, useEffect, useState } from "react";
import { useFavourites } from "../api/favourites";
import { useSchema } from "../api/hooks";
import { live } from "../api/live";
import { usePeople } from "../api/records";
import { useSession } from "../api/who";
import { lazy } from "../ui/lazy";
import { Arrival } from "./Arrival";
import { Away } from "./Away";
import { Icon } from "./Icon";
import { useKeys } from "./keys";
import { mod } from "./mod";
import { Navigation } from "./Navigation";
import { Proof } from "./Proof";
import { guardPastes } from "./paste";
import { SiteBadge } from "./SiteBadge";
import { type Screen, screenOf } from "./screens";
import classes from "./shell.module.css";
import { UserMenu } from "./UserMenu";

const Palette = lazy(() => import("./Palette").then((m) => ({ default: m.Palette })));
const KeySheet = lazy(() => import("./KeySheet").then((m) => ({ default: m.KeySheet })));
const Help = lazy(() => import("./Help").then((m) => ({ default: m.Help })));

// preloadDialogs fetches them when the first page has had its turn, so that they open while the node is away.
function preloadDialogs() {
  const timer = window.setTimeout(() => {
    for (const dialog of [Help, Palette, KeySheet]) dialog.preload?.();
  }, 2_000);
  return () => window.clearTimeout(timer);
}

// Shell is what surrounds every page.
export function Shell() {
  const [open, menu] = useDisclosure();
  const [keys, sheet] = useDisclosure();
  const [asked, setAsked] = useState(0);
  const [help, setHelp] = useState<Screen>();
  const { data: session, isFetched: known } = useSession();
  const schema = useSchema();
  const go = useNavigate();
  const router = useRouter();
  const path = () => router.state.location.pathname; // asked when needed: the shell is not drawn anew for each page
  usePeople(); // these two are read once, for all pages
  useFavourites();
  const find = () => setAsked(asked + 1);
  useEffect(preloadDialogs, []);
  useEffect(live, []);
  useEffect(guardPastes, []);
  useEffect(() => {
    if (session?.owes) window.location.assign("/signin/account");
  }, [session?.owes]);
  useKeys((command) => {
    const entity = path().split("/")[1];
    if (command === "find") find();
    else if (command === "keys") sheet.open();
    else if (command !== "new") go({ to: command as string });
    else if (entity && schema.data?.entities.some((e) => e.name === entity)) go({ to: `/${entity}/new` });
  });
  return (
    <AppShell
      header={{ height: 52 }}
      navbar={{ width: 232, breakpoint: "sm", collapsed: { mobile: !open } }}
      padding={{ base: "sm", sm: "md" }}
    >
      <a href="#main" className={classes.skip}>
        {i18n.t("Skip to the page")}
      </a>
      <AppShell.Header>
        <div className={classes.header}>
          <Burger opened={open} onClick={menu.toggle} hiddenFrom="sm" size="sm" aria-label={i18n.t("Menu")} />
          <Link to="/" className={classes.name} aria-label="Tradepost">
            <img src={`${import.meta.env.BASE_URL}icon.svg`} width={24} height={24} alt="" />
            <span className={classes.wide}>Tradepost</span>
          </Link>
          <UnstyledButton className={classes.find} onClick={find} aria-keyshortcuts="Control+K Meta+K">
            <Icon name="search" />
            <span>{i18n.t("Find anything")}</span>
            <Kbd size="xs" visibleFrom="sm">
              {mod} K
            </Kbd>
          </UnstyledButton>
          <SiteBadge />
          <ActionIcon
            variant="subtle"
            color="gray"
            size="lg"
            visibleFrom="xs"
            aria-label={i18n.t("Help for this page")}
            onClick={() => setHelp(screenOf(path()))}
          >
            <Icon name="help" size={20} />
          </ActionIcon>
          <UserMenu onKeys={sheet.open} />
        </div>
      </AppShell.Header>
      <AppShell.Navbar p="xs" aria-label={i18n.t("Main")}>
        <ScrollArea type="scroll">
          <Navigation onGo={menu.close} />
        </ScrollArea>
      </AppShell.Navbar>
      <AppShell.Main id="main" tabIndex={-1}>
        <Away />
        <Suspense>
          {asked > 0 && <Palette asked={asked} onKeys={sheet.open} onHelp={setHelp} />}
          {help && <Help screen={help} onClose={() => setHelp(undefined)} />}
          {keys && <KeySheet onClose={sheet.close} />}
        </Suspense>
        {known && <Outlet />}
      </AppShell.Main>
      <Arrival actor={session?.actor ?? ""} />
      <Proof />
    </AppShell>
  );
}
