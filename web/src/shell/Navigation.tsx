import { i18n } from "@lingui/core";
import { Badge, Collapse, NavLink, UnstyledButton } from "@mantine/core";
import { useLocalStorage } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { Link, useRouterState } from "@tanstack/react-router";
import { memo, useId } from "react";
import { get } from "../api/client";
import { useSession } from "../api/currentUser";
import { useSchema } from "../api/hooks";
import { pluralOf } from "../ui/labels";
import { type Area, type AreaName, areaLabel, groupByArea, iconOf } from "./areas";
import { Icon, type IconName } from "./Icon";
import classes from "./shell.module.css";

// useOpenReviewCount returns the number of open review items.
export const useOpenReviewCount = () =>
  useQuery({
    queryKey: ["list", "review", "open"],
    queryFn: ({ signal }) => get("reports", { entity: "review", measure: "count", filter: 'status == "open"' }, signal),
    select: (report) => Number(report.rows[0]?.[0] ?? 0),
  });

// Navigation is the sidebar menu, with entities grouped by area.
export const Navigation = memo(function Navigation({ onNavigate }: { onNavigate: () => void }) {
  const schema = useSchema();
  const currentPage = useRouterState({ select: (s) => s.location.pathname.split("/")[1] ?? "" });
  const [collapsedAreas, setCollapsedAreas] = useLocalStorage<AreaName[]>({
    key: "tradepost.closed",
    defaultValue: ["catalog"],
    getInitialValueInEffect: false,
  });
  const { data: openReviews = 0 } = useOpenReviewCount();
  const { data: session } = useSession();
  const toggle = (name: AreaName) =>
    setCollapsedAreas(
      collapsedAreas.includes(name) ? collapsedAreas.filter((n) => n !== name) : [...collapsedAreas, name],
    );
  return (
    <>
      <ul className={classes.list}>
        <NavItem to="/" icon="home" label={i18n.t("Home")} active={currentPage === ""} onNavigate={onNavigate} />
        <NavItem
          to="/agenda"
          icon="calendar"
          label={i18n.t("Calendar")}
          active={currentPage === "agenda"}
          onNavigate={onNavigate}
        />
        <NavItem
          to="/reviews"
          icon="bell"
          label={i18n.t("Needs review")}
          active={currentPage === "reviews"}
          onNavigate={onNavigate}
        >
          {openReviews > 0 && (
            <Badge size="sm" color="orange.9" aria-label={i18n.t("{count} to review", { count: openReviews })}>
              {openReviews}
            </Badge>
          )}
        </NavItem>
        <NavItem
          to="/dashboards"
          icon="gauge"
          label={i18n.t("Dashboards")}
          active={currentPage === "dashboards"}
          onNavigate={onNavigate}
        />
        <NavItem
          to="/reports"
          icon="chart"
          label={i18n.t("Reports")}
          active={currentPage === "reports"}
          onNavigate={onNavigate}
        />
        <NavItem
          to="/desk"
          icon="clock"
          label={i18n.t("Help desk")}
          active={currentPage === "desk"}
          onNavigate={onNavigate}
        />
      </ul>
      {groupByArea(schema.data?.entities ?? []).map((area) => (
        <AreaSection
          key={area.name}
          area={area}
          currentPage={currentPage}
          open={!collapsedAreas.includes(area.name)}
          onToggle={toggle}
          onNavigate={onNavigate}
        />
      ))}
      <ul className={classes.list}>
        <NavItem
          to="/fleet"
          icon="map"
          label={i18n.t("Sync status")}
          active={currentPage === "fleet"}
          onNavigate={onNavigate}
        />
        {(session?.privileges?.length ?? 0) > 0 && (
          <NavItem
            to="/admin"
            icon="gear"
            label={i18n.t("Settings")}
            active={currentPage === "admin"}
            onNavigate={onNavigate}
          />
        )}
      </ul>
    </>
  );
});

function AreaSection(props: {
  area: Area;
  currentPage: string;
  open: boolean;
  onToggle: (name: AreaName) => void;
  onNavigate: () => void;
}) {
  const { area, currentPage } = props;
  const id = useId();
  const open = props.open || area.entities.some((e) => e.name === currentPage);
  return (
    <div>
      <UnstyledButton
        className={classes.area}
        aria-expanded={open}
        aria-controls={id}
        onClick={() => props.onToggle(area.name)}
      >
        {areaLabel(area.name)}
        <span className={classes.chevron} data-open={open || undefined} aria-hidden="true" />
      </UnstyledButton>
      <Collapse expanded={open} id={id}>
        <ul className={classes.list}>
          {area.entities.map((e) => (
            <NavItem
              key={e.name}
              to={`/${e.name}`}
              icon={iconOf(e.name)}
              label={pluralOf(e)}
              active={currentPage === e.name}
              onNavigate={props.onNavigate}
            />
          ))}
        </ul>
      </Collapse>
    </div>
  );
}

const NavItem = memo(function NavItem(props: {
  to: string;
  icon: IconName;
  label: string;
  active: boolean;
  onNavigate: () => void;
  children?: React.ReactNode;
}) {
  return (
    <li>
      <NavLink
        component={Link}
        to={props.to}
        label={props.label}
        leftSection={<Icon name={props.icon} />}
        rightSection={props.children}
        active={props.active}
        aria-current={props.active ? "page" : undefined}
        onClick={props.onNavigate}
        className={classes.navItem}
      />
    </li>
  );
});
