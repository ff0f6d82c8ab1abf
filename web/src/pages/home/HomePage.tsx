import { i18n } from "@lingui/core";
import { Alert, Button, SegmentedControl, Stack } from "@mantine/core";
import { useLocalStorage } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { Suspense } from "react";
import { letterheadQuery } from "../../api/company";
import { useHasPrivilege, useSession } from "../../api/currentUser";
import { useEntity } from "../../api/hooks";
import { useUpdates } from "../../api/notifications";
import { useOpenReviewCount } from "../../shell/Navigation";
import { Deferred } from "../../ui/Deferred";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { NewButton } from "../../ui/form/NewButton";
import { newLabel } from "../../ui/form/newRecord";
import { dateFormat } from "../../ui/format";
import { Icon } from "../../ui/Icon";
import { lazy } from "../../ui/lazy";
import { AnchorLink } from "../../ui/links";
import { EmptyState, PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Rows } from "../../ui/Rows";
import { PageCoverage } from "../../ui/report/Coverage";
import { UpdateRow } from "../../ui/UpdateRow";
import { useLogCall } from "../call/LogCall";
import classes from "./home.module.css";
import { homeLayoutFor } from "./layout";
import { Tasks } from "./Tasks";
import { Pipeline, Tile, UnassignedList, ViewList } from "./views";

const CompanyPage = lazy(() => import("../company/CompanyPage").then((m) => ({ default: m.CompanyPage })));
const Checklist = lazy(() => import("./Checklist").then((m) => ({ default: m.Checklist })));

// HomePage shows what the user's role has to do next. For an admin, that starts with setting up the company.
export function HomePage() {
  const isAdmin = useHasPrivilege("administer");
  const letterhead = useQuery({ ...letterheadQuery, enabled: isAdmin });
  if (letterhead.isLoading) return <RowsSkeleton />;
  return letterhead.data === null ? (
    <Suspense>
      <CompanyPage />
    </Suspense>
  ) : (
    <Overview isAdmin={isAdmin} />
  );
}

function Overview({ isAdmin }: { isAdmin: boolean }) {
  const session = useSession().data;
  const layout = homeLayoutFor(session?.roles ?? []);
  const [whose, setWhose] = useLocalStorage({
    key: `tradepost.whose.${session?.actor}`,
    defaultValue: layout.everyone ? "everyone" : "mine",
    getInitialValueInEffect: false,
  });
  const owner = whose === "mine" ? session?.user?.id : undefined;
  const mainEntity = useEntity(layout.create);
  const hasActivities = useEntity("activity") !== undefined;
  const [logCall, callDialog] = useLogCall();
  return (
    <Stack gap="sm">
      <PageHeader
        title={i18n.t("Home")}
        note={dateFormat({ weekday: "long", month: "long", day: "numeric" }).format(new Date())}
        actions={
          <>
            {hasActivities && (
              <SegmentedControl
                aria-label={i18n.t("Filter by owner")}
                size="xs"
                value={whose}
                onChange={setWhose}
                data={[
                  { value: "mine", label: i18n.t("Mine") },
                  { value: "everyone", label: i18n.t("Everyone") },
                ]}
              />
            )}
            {logCall && (
              <Button variant="default" leftSection={<Icon name="phone" size={14} />} onClick={logCall}>
                {i18n.t("Log call")}
              </Button>
            )}
            {mainEntity && <NewButton entity={mainEntity.name}>{newLabel(mainEntity)}</NewButton>}
          </>
        }
      />
      {callDialog}
      <ReviewNotice />
      <Suspense>{isAdmin && <Checklist />}</Suspense>
      <Deferred>
        <ul className={classes.tiles} aria-label={i18n.t("Key figures")}>
          {layout.tiles.map((ref) => (
            <Tile key={ref.entity + ref.view} source={ref} owner={owner} />
          ))}
        </ul>
        <PageCoverage />
        <div className={classes.columns}>
          <Stack gap="sm">
            {layout.pipeline && hasActivities && <Tasks owner={owner} />}
            {layout.lists.map((ref) => (
              <ViewList key={ref.entity + ref.view} source={ref} owner={owner} />
            ))}
          </Stack>
          <Stack gap="sm">
            {["lead", "case", "activity", "opportunity"].map((entity) => (
              <UnassignedList key={entity} entity={entity} />
            ))}
            {layout.pipeline ? <Pipeline owner={owner} /> : hasActivities && <Tasks owner={owner} />}
            <Updates />
          </Stack>
        </div>
      </Deferred>
    </Stack>
  );
}

function ReviewNotice() {
  const { data: count = 0 } = useOpenReviewCount();
  return (
    count > 0 && (
      <Alert color="orange" py="xs" icon={<Icon name="review" />}>
        <AnchorLink to="/reviews" inherit c="inherit" underline="always">
          {i18n.t("{count, plural, one {# change needs review} other {# changes need review}}", { count })}
        </AnchorLink>
      </Alert>
    )
  );
}

function Updates() {
  const { data: updates, error } = useUpdates();
  return (
    <Panel title={i18n.t("Changes on my accounts")}>
      <ErrorAlert error={error} />
      {!updates && !error && <RowsSkeleton />}
      {updates?.length === 0 && (
        <EmptyState
          icon="building"
          title={i18n.t("No recent changes")}
          hint={i18n.t("Follow an account to see its activities, orders, and cases here.")}
        />
      )}
      <Rows>
        {updates?.slice(0, 8).map((update) => (
          <UpdateRow key={update.record.id} update={update} />
        ))}
      </Rows>
    </Panel>
  );
}
