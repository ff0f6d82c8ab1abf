import { i18n } from "@lingui/core";
import { Button } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { type PageFetcher, useLog, useQueueAction } from "../../api/queue";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { notifySaveError } from "../../ui/notifySaveError";
import { EmptyState, RowsSkeleton, Tab, TabBar } from "../../ui/Panel";
import { Rows } from "../../ui/Rows";

interface Props<T> {
  name: string; // unique to what fetchPage returns
  fetchPage: PageFetcher<T>;
  states: Record<string, string>; // the labels of the states to filter by
  emptyHint: string;
  children: (item: T) => ReactNode;
}

// Log lists jobs or workflow runs, with a filter by state.
export function Log<T>({ name, fetchPage, states, emptyHint, children }: Props<T>) {
  const [state, setState] = useState("");
  const log = useLog(name, state, fetchPage);
  const items = log.data?.pages.flatMap((page) => page.items);
  return (
    <>
      <TabBar label={i18n.t("Status")}>
        {Object.entries({ "": i18n.t("All"), ...states }).map(([value, label]) => (
          <Tab key={value} active={state === value} onClick={() => setState(value)}>
            {label}
          </Tab>
        ))}
      </TabBar>
      <ErrorAlert error={log.error} />
      {log.isPending && <RowsSkeleton />}
      {items?.length === 0 && (
        <EmptyState
          icon="clock"
          title={i18n.t("No results")}
          hint={state ? i18n.t("Select another status.") : emptyHint}
        />
      )}
      <Rows>{items?.map(children)}</Rows>
      {log.hasNextPage && (
        <Button variant="subtle" size="xs" loading={log.isFetchingNextPage} onClick={() => log.fetchNextPage()}>
          {i18n.t("Show more")}
        </Button>
      )}
    </>
  );
}

// RequestButton sends a request that needs no confirmation.
export function RequestButton({ request, children }: { request: () => Promise<unknown>; children: string }) {
  const action = useQueueAction();
  return (
    <Button
      size="xs"
      variant="default"
      loading={action.isPending}
      onClick={() => action.mutate(request, { onError: notifySaveError })}
    >
      {children}
    </Button>
  );
}
