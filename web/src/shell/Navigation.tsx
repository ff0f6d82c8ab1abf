import { i18n } from "@lingui/core";
import { useLocalStorage } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { Link, useRouterState } from "@tanstack/react-router";
import { memo, type ReactNode } from "react";
import { useBookmarks } from "../api/bookmarks";
import { api } from "../api/client";
import { useSession } from "../api/currentUser";
import { useSchema } from "../api/hooks";
import { Avatar } from "../ui/Avatar";
import { Icon } from "../ui/Icon";
import { settingsGroups, settingsPagesFor } from "../ui/settingsPages";
import { type MenuItem, menuFor } from "./menu";
import classes from "./shell.module.css";

// useOpenReviewCount returns the number of open review items, and optionally of the orders to approve.
export const useOpenReviewCount = (withOrders = false) =>
  useQuery({
    queryKey: ["list", "review", "summary", {}],
    queryFn: ({ signal }) => api.get("/reviews/summary", { signal }),
    select: (summary) => summary.total + (withOrders ? (summary.orders ?? 0) : 0),
    meta: { minAgeMs: 2000, dependsOn: ["order"] },
  });

const maxFavorites = 20; // the latest ones

// Navigation is the sidebar. Settings has a menu of its own.
export const Navigation = memo(function Navigation({ onNavigate }: { onNavigate: () => void }) {
  const path = useRouterState({ select: (s) => s.location.pathname });
  const { entities = [] } = useSchema().data ?? {};
  const { roles = [], privileges = [] } = useSession().data ?? {};
  const { data: openReviews = 0 } = useOpenReviewCount(true);
  const { data: favorites = [] } = useBookmarks("favorite");
  const [showMore, setShowMore] = useLocalStorage({
    key: "tradepost.more",
    defaultValue: false,
    getInitialValueInEffect: false,
  });
  const isAt = (to: string) => path === to || path.startsWith(`${to}/`);
  const item = ({ to, label, icon }: MenuItem, count?: number) => (
    <NavItem key={to} {...{ to, label, icon, count, onNavigate }} active={isAt(to)} />
  );
  const items = (list: MenuItem[]) => list.map((entry) => item(entry));

  if (isAt("/admin"))
    return (
      <>
        <ul className={classes.list}>
          {item({ to: "/", label: i18n.t("Back to app"), icon: "left" })}
          <NavItem
            to="/admin"
            label={i18n.t("Settings")}
            icon="gear"
            active={path === "/admin"}
            onNavigate={onNavigate}
          />
        </ul>
        {settingsGroups().map(([group, title]) => (
          <Section key={group} title={title}>
            {items(settingsPagesFor(privileges).filter((page) => page.group === group))}
          </Section>
        ))}
      </>
    );

  const { main, more } = menuFor(roles, entities);
  return (
    <>
      <ul className={classes.list}>
        {item({ to: "/", label: i18n.t("Home"), icon: "home" })}
        {entities.some((e) => e.name === "activity") && item({ to: "/emails", label: i18n.t("Emails"), icon: "mail" })}
        {item({ to: "/agenda", label: i18n.t("Calendar"), icon: "calendar" })}
        {item({ to: "/dashboards", label: i18n.t("Dashboards"), icon: "gauge" })}
        {item({ to: "/insights", label: i18n.t("Insights"), icon: "trend" })}
        {item({ to: "/reviews", label: i18n.t("Needs review"), icon: "review" }, openReviews)}
      </ul>
      <Section title={i18n.t("Workspace")}>{items(main)}</Section>
      <button type="button" className={classes.navItem} aria-expanded={showMore} onClick={() => setShowMore(!showMore)}>
        <Icon name={showMore ? "expand" : "collapsed"} />
        <span>{i18n.t("More")}</span>
      </button>
      {more.map((group) => (
        <Section key={group.title} title={group.title}>
          {items(group.items.filter(({ to }) => showMore || isAt(to)))}
        </Section>
      ))}
      <Section title={i18n.t("Favorites")}>
        {favorites.slice(-maxFavorites).map(({ entity, id, title }) => (
          <li key={id}>
            <Link to={`/${entity}/${id}` as string} className={classes.navItem} title={title} onClick={onNavigate}>
              <Avatar entity={entity} title={title} size={16} />
              <span>{title || i18n.t("Untitled")}</span>
            </Link>
          </li>
        ))}
      </Section>
      <ul className={`${classes.list} ${classes.last}`}>
        {item({ to: "/admin", label: i18n.t("Settings"), icon: "gear" })}
      </ul>
    </>
  );
});

const Section = ({ title, children }: { title: string; children: ReactNode[] }) =>
  children.length > 0 && (
    <>
      <div className={classes.section} aria-hidden="true">
        {title}
      </div>
      <ul className={classes.list} aria-label={title}>
        {children}
      </ul>
    </>
  );

const NavItem = memo(function NavItem(props: MenuItem & { active: boolean; count?: number; onNavigate: () => void }) {
  const { count = 0 } = props;
  return (
    <li>
      <Link
        to={props.to}
        activeOptions={{ exact: true }}
        aria-current={props.active ? "page" : undefined}
        onClick={props.onNavigate}
        className={classes.navItem}
      >
        <Icon name={props.icon} />
        <span>{props.label}</span>
        {count > 0 && (
          <b className={classes.count} role="img" aria-label={i18n.t("{count} to review", { count })}>
            {count}
          </b>
        )}
      </Link>
    </li>
  );
});
