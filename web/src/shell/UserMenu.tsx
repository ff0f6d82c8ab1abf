import { i18n } from "@lingui/core";
import { Button, Divider, Popover, Stack, Text, UnstyledButton, VisuallyHidden } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { Suspense } from "react";
import { api, Problem } from "../api/client";
import { currentActor, useSession } from "../api/currentUser";
import { clearRoamingSite } from "../api/roaming";
import { Avatar } from "../ui/Avatar";
import { clearDrafts } from "../ui/draft";
import { Icon } from "../ui/Icon";
import { lazy } from "../ui/lazy";
import { clearVisits } from "./recent";

export const PreferenceInputs = lazy(() => import("./PreferenceInputs").then((m) => ({ default: m.PreferenceInputs })));

// UserMenu shows the signed-in user and their preferences.
export function UserMenu({ onShowShortcuts }: { onShowShortcuts: () => void }) {
  const { data: session } = useSession();
  const [open, menu] = useDisclosure();
  const actor = session?.actor ?? "";
  return (
    <Popover opened={open} onChange={menu.toggle} width={280} position="bottom-end" withArrow trapFocus shadow="md">
      <Popover.Target>
        <UnstyledButton onClick={menu.toggle}>
          <Avatar entity="user" title={session?.user?.title ?? actor} size={28} />
          <VisuallyHidden>{i18n.t("{actor}: account and settings", { actor })}</VisuallyHidden>
        </UnstyledButton>
      </Popover.Target>
      <Popover.Dropdown>
        <Stack gap="sm">
          <Text size="sm" fw={600} truncate title={actor}>
            {actor}
          </Text>
          <Suspense>
            <PreferenceInputs />
          </Suspense>
          <Divider />
          <Stack gap={2}>
            <MenuButton icon="key" component="a" href="/signin/account" label={i18n.t("Account security")} />
            <MenuButton
              icon="keyboard"
              label={i18n.t("Keyboard shortcuts")}
              onClick={() => {
                menu.close();
                onShowShortcuts();
              }}
            />
            <MenuButton icon="exit" label={i18n.t("Sign out")} onClick={signOut} />
          </Stack>
        </Stack>
      </Popover.Dropdown>
    </Popover>
  );
}

function MenuButton(props: {
  icon: "key" | "keyboard" | "exit";
  label: string;
  component?: "a";
  href?: string;
  onClick?: () => void;
}) {
  const { icon, label, ...rest } = props;
  return (
    <Button
      {...(rest as { onClick?: () => void })}
      variant="subtle"
      color="gray"
      size="sm"
      justify="flex-start"
      leftSection={<Icon name={icon} />}
      c="var(--mantine-color-text)"
      fw={400}
    >
      {label}
    </Button>
  );
}

export async function signOut() {
  try {
    await api.delete("/session");
  } catch (error) {
    if (!(error instanceof Problem && error.status === 401)) {
      const { notifications } = await import("@mantine/notifications");
      const title = i18n.t("You are still signed in");
      notifications.show({ color: "red", title, message: (error as Error).message, autoClose: false });
      return;
    }
  }
  clearDrafts();
  clearVisits(currentActor());
  clearRoamingSite();
  window.location.assign("/signin");
}
