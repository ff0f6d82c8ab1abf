import { i18n } from "@lingui/core";
import { Skeleton } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { fetchPage } from "../../api/client";
import { useCanCreate, useSession } from "../../api/currentUser";
import { useEntity } from "../../api/hooks";
import { amountField, useTotals } from "../../api/totals";
import type { Money } from "../../api/types";
import { ClaimButton } from "../../ui/ClaimButton";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { LeftOut, Sum } from "../../ui/FieldValue";
import { allOf } from "../../ui/filter/text";
import { numberLocale } from "../../ui/format";
import { iconOf } from "../../ui/Icon";
import { choiceLabel, fieldsNamed } from "../../ui/labels";
import { AnchorLink } from "../../ui/links";
import { EmptyState, Panel, RowsSkeleton } from "../../ui/Panel";
import { presetsOf } from "../../ui/presets";
import { RecordRow, Rows } from "../../ui/Rows";
import { exactCondition } from "../../ui/stages";
import classes from "./home.module.css";
import type { ViewRef } from "./layout";

// The parts of the home page that summarize a ready-made view. Each links to the list that it summarizes.

interface Props {
  source: ViewRef;
  owner?: string; // ID of the user whose records a personal view shows; undefined for everyone
}

// useView resolves a view. It returns undefined if the user cannot see its entity or fields.
function useView({ source, owner }: Props) {
  const entity = useEntity(source.entity);
  const userID = useSession().data?.user?.id;
  const preset = entity && presetsOf(entity, userID).find((p) => p.id === source.view);
  if (!entity || !preset) return undefined;
  const ownerFilter = source.personal && owner ? `owner == "${owner}"` : "";
  const amount = amountField(entity);
  return {
    entity,
    preset,
    amount,
    totalsParams: {
      alwaysConvert: true,
      entity: entity.name,
      filter: allOf(ownerFilter, preset.filter),
      fields: amount ? [amount] : [],
      group: preset.id === "open" ? fieldsNamed(entity, ["stage"])[0]?.name : undefined, // one report for Tile and Pipeline
    },
    link: (more = "") => ({
      to: `/${entity.name}`,
      search: { view: preset.id, filter: [ownerFilter, more].filter(Boolean).join(" && ") || undefined },
    }),
  };
}

const noTotals = { entity: "", filter: "", fields: [] };

export function Tile(props: Props) {
  const view = useView(props);
  const { totals, error } = useTotals(view?.totalsParams ?? noTotals, view !== undefined);
  if (!view) return null;
  const { count = 0, sums: [amounts = []] = [] } = totals?.grandTotal ?? {};
  const currency = totals?.convertedTo;
  return (
    <li>
      <Link {...view.link()} className={classes.tile} data-urgent={(props.source.urgent && count > 0) || undefined}>
        <span>{view.preset.label}</span>
        <b data-several={amounts.length > 1 || undefined}>
          {!totals ? (
            error ? (
              "–"
            ) : (
              <Skeleton role="none" height={22} my={4} width="60%" />
            )
          ) : amounts.length > 0 ? (
            <Sum amounts={amounts} totals={totals} />
          ) : (
            count.toLocaleString(numberLocale())
          )}
        </b>
        <small>
          {error?.message}
          {amounts.length > 0 && i18n.t("{count, plural, one {# record} other {# records}}", { count })}
          {currency && ` · ${i18n.t("Converted to {currency}", { currency })}`}
        </small>
        <LeftOut {...totals?.grandTotal.leftOut} />
      </Link>
    </li>
  );
}

const listRows = 6;

export function ViewList(props: Props) {
  const view = useView(props);
  const params = { filter: view?.totalsParams.filter, sort: view?.preset.sort };
  const { data, error } = useQuery({
    queryKey: ["list", props.source.entity, "home", params],
    queryFn: ({ signal }) => fetchPage(props.source.entity, { ...params, limit: listRows, expand: "*" }, signal),
    enabled: view !== undefined,
  });
  if (!view) return null;
  const isUnassigned = view.preset.id === "unassigned";
  const title =
    view.entity.name === "opportunity" && !isUnassigned ? i18n.t("Opportunities closing soon") : view.preset.label;
  return (
    <Panel
      title={title}
      actions={
        <AnchorLink {...view.link()} size="sm" lh="1.5rem" aria-label={`${i18n.t("View all")}: ${title}`}>
          {i18n.t("View all")}
        </AnchorLink>
      }
    >
      <ErrorAlert error={error} />
      {!data && !error && <RowsSkeleton />}
      {data?.items.length === 0 && (
        <EmptyState
          icon={iconOf(view.entity.name)}
          title={i18n.t("Nothing here right now")}
          hint={i18n.t("Choose View all to open the list and its other views.")}
        />
      )}
      <Rows>
        {data?.items.map((item) => (
          <RecordRow
            key={item.id}
            item={item}
            action={isUnassigned && <ClaimButton item={item} compact />}
            dateField={item.entity === "case" ? (item.responded_at ? "resolve_by" : "respond_by") : view.preset.sort}
            to={item.entity === "case" ? `/desk?case=${item.id}` : undefined}
          />
        ))}
      </Rows>
    </Panel>
  );
}

// UnassignedList lists the records that the user can claim, if there are any.
export function UnassignedList({ entity }: { entity: string }) {
  const source = { entity, view: "unassigned" };
  const view = useView({ source });
  const enabled = useCanCreate()(entity) && view !== undefined;
  const { totals } = useTotals({ ...(view?.totalsParams ?? noTotals), fields: [] }, enabled);
  return enabled && Boolean(totals?.grandTotal.count) && <ViewList source={source} />;
}

export function Pipeline({ owner }: { owner?: string }) {
  const view = useView({ source: { entity: "opportunity", view: "open", personal: true }, owner });
  const [stage] = view ? fieldsNamed(view.entity, ["stage"]) : [];
  const { totals, error } = useTotals(view?.totalsParams ?? noTotals, view !== undefined);
  if (!view || !stage) return null;
  const position = (value: unknown) => stage.options?.findIndex((o) => o.value === value) ?? 0;
  const groups = totals?.groups.toSorted((a, b) => position(a.value) - position(b.value)) ?? [];
  // Amounts in different currencies cannot be compared, so there are no bars then.
  const comparable = totals?.grandTotal.sums[0]?.length === 1;
  const sizes = groups.map((g) => Number((g.sums[0]?.[0] as Money | undefined)?.amount ?? 0));
  const { to, search } = view.link();
  return (
    <Panel
      title={owner ? i18n.t("My pipeline") : i18n.t("Open opportunities by stage")}
      actions={
        <AnchorLink to={to} search={{ ...(search as object), board: "stage" }} size="sm" lh="1.5rem">
          {i18n.t("Open board")}
        </AnchorLink>
      }
    >
      <ErrorAlert error={error} />
      {!totals && !error && <RowsSkeleton />}
      {totals && groups.length === 0 && (
        <EmptyState
          icon="target"
          title={i18n.t("No open opportunities.")}
          hint={i18n.t("Create an opportunity to start your pipeline.")}
        />
      )}
      <Rows>
        {groups.map((group, i) => (
          <li key={group.condition}>
            <Link
              {...view.link(`stage ${exactCondition(stage, group.value) ?? group.condition}`)}
              className={classes.stage}
            >
              <span>
                {choiceLabel(stage, String(group.value))} <small>{group.count.toLocaleString(numberLocale())}</small>
              </span>
              <i
                style={{
                  visibility: comparable ? undefined : "hidden",
                  width: `${(Math.max(sizes[i] ?? 0, 0) / Math.max(...sizes, 1)) * 100}%`,
                }}
              />
              <Sum amounts={group.sums[0]} totals={totals} />
            </Link>
          </li>
        ))}
      </Rows>
      <LeftOut {...totals?.grandTotal.leftOut} />
    </Panel>
  );
}
