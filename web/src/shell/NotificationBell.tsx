import { i18n } from "@lingui/core";
import { ActionIcon, Popover } from "@mantine/core";
import { useWindowEvent } from "@mantine/hooks";
import { Suspense, useState } from "react";
import { useUnreadCount } from "../api/notifications";
import { Icon } from "../ui/Icon";
import { lazy } from "../ui/lazy";
import classes from "./shell.module.css";

export const NotificationList = lazy(() => import("./NotificationList").then((m) => ({ default: m.NotificationList })));

const openEvent = "tradepost:notifications";

// openNotifications opens the list from elsewhere in the app.
export const openNotifications = () => void window.dispatchEvent(new Event(openEvent));

// NotificationBell shows the number of unread notifications, and opens their list.
export function NotificationBell() {
  const [opened, setOpened] = useState(false);
  useWindowEvent(openEvent, () => setOpened(true));
  const { data: count = 0 } = useUnreadCount();
  return (
    <Popover
      opened={opened}
      onChange={setOpened}
      width="min(27rem, 100vw - 1rem)"
      position="bottom-end"
      shadow="lg"
      radius="lg"
      trapFocus
      returnFocus
    >
      <Popover.Target>
        <ActionIcon
          variant="subtle"
          color="gray"
          size="lg"
          className={classes.bell}
          aria-label={count ? i18n.t("Notifications, {count} unread", { count }) : i18n.t("Notifications")}
          onClick={() => setOpened(!opened)}
        >
          <Icon name="bell" size={18} />
          {count > 0 && <b className={classes.count} data-count={count > 99 ? "99+" : count} />}
        </ActionIcon>
      </Popover.Target>
      <Popover.Dropdown className={classes.notifications}>
        <Suspense>
          <NotificationList onOpen={() => setOpened(false)} />
        </Suspense>
      </Popover.Dropdown>
    </Popover>
  );
}
