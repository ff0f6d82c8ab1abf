import { i18n } from "@lingui/core";
import { Badge, Collapse, NavLink, UnstyledButton } from "@mantine/core";
import { useLocalStorage } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { Link, useRouterState } from "@tanstack/react-router";
import { memo, useId } from "react";
import { get } from "../api/client";
import { useSchema } from "../api/hooks";
import { useSession } from "../api/who";
import { pluralOf } from "../ui/labels";
import { type Area, type AreaName, areaLabel, areas, iconOf } from "./areas";
import { Icon, type IconName } from "./Icon";
import classes from "./shell.module.css";

// useAttention is how many edits wait for a person.
export const useAttention = () =>
  useQuery({
    queryKey: ["list", "attention", "open"],
    queryFn: ({ signal }) =>
      get("reports", { entity: "attention", measure: "count", filter: 'status == "open"' }, signal),
    select: (report) => Number(report.rows[0]?.[0] ?? 0),
  });

// Navigation leads to each entity, where the work is that it is for.
export const Navigation = memo(function Navigation({ onGo }: { onGo: () => void }) {
  const schema = useSchema();
  const here = useRouterState({ select: (s) => s.location.pathname.split("/")[1] ?? "" });
  const [closed, setClosed] = useLocalStorage<AreaName[]>({
    key: "tradepost.closed",
    defaultValue: ["catalogue"],
    getInitialValueInEffect: false,
  });
  const { data: waiting = 0 } = useAttention();
  const { data: session } = useSession();
  const toggle = (name: AreaName) =>
    setClosed(closed.includes(name) ? closed.filter((n) => n !== name) : [...closed, name]);
  return (
    <>
      <ul className={classes.list}>
        <Place to="/" icon="home" label={i18n.t("Today")} active={here === ""} onGo={onGo} />
        <Place to="/agenda" icon="calendar" label={i18n.t("Calendar")} active={here === "agenda"} onGo={onGo} />
        <Place to="/attention" icon="bell" label={i18n.t("Attention")} active={here === "attention"} onGo={onGo}>
          {waiting > 0 && (
            <Badge size="sm" color="orange.9" aria-label={i18n.t("{waiting} to decide", { waiting })}>
              {waiting}
            </Badge>
          )}
        </Place>
        <Place to="/dashboards" icon="gauge" label={i18n.t("Dashboards")} active={here === "dashboards"} onGo={onGo} />
        <Place to="/reports" icon="chart" label={i18n.t("Reports")} active={here === "reports"} onGo={onGo} />
        <Place to="/desk" icon="clock" label={i18n.t("Service desk")} active={here === "desk"} onGo={onGo} />
      </ul>
      {areas(schema.data?.entities ?? []).map((area) => (
        <Section
          key={area.name}
          area={area}
          here={here}
          open={!closed.includes(area.name)}
          onToggle={toggle}
          onGo={onGo}
        />
      ))}
      <ul className={classes.list}>
        <Place to="/fleet" icon="map" label={i18n.t("Branches and lines")} active={here === "fleet"} onGo={onGo} />
        {(session?.may?.length ?? 0) > 0 && (
          <Place to="/admin" icon="gear" label={i18n.t("Administration")} active={here === "admin"} onGo={onGo} />
        )}
      </ul>
    </>
  );
});

function Section(props: {
  area: Area;
  here: string;
  open: boolean;
  onToggle: (name: AreaName) => void;
  onGo: () => void;
}) {
  const { area, here } = props;
  const id = useId();
  const open = props.open || area.entities.some((e) => e.name === here);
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
            <Place
              key={e.name}
              to={`/${e.name}`}
              icon={iconOf(e.name)}
              label={pluralOf(e)}
              active={here === e.name}
              onGo={props.onGo}
            />
          ))}
        </ul>
      </Collapse>
    </div>
  );
}

const Place = memo(function Place(props: {
  to: string;
  icon: IconName;
  label: string;
  active: boolean;
  onGo: () => void;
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
        onClick={props.onGo}
        className={classes.place}
      />
    </li>
  );
});
