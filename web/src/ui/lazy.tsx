import { i18n } from "@lingui/core";
import { Alert, Button } from "@mantine/core";
import { type ComponentProps, type ComponentType, use, useEffect, useEffectEvent, useReducer, useState } from "react";
import { useStatus } from "../api/hooks";

// lazy is like React.lazy, but tolerates an unreachable node: a component that fails to load shows a notice and
// loads when the node is back. React.lazy would throw, and the router's version would reload into a browser error page.
// Until it has loaded, the component has a preload method, which never rejects.
// biome-ignore lint/suspicious/noExplicitAny: needed to infer the props, as in React.lazy
export function lazy<C extends ComponentType<any>>(load: () => Promise<{ default: C }>) {
  let Loaded: ComponentType<ComponentProps<C>> | undefined;
  let firstLoad: Promise<void> | undefined;
  const tryLoad = (): Promise<void> =>
    load().then((module) => {
      Loaded = module.default;
      Lazy.preload = undefined; // otherwise the router would await it on every navigation
    }, console.error);
  const preload = () => (firstLoad ??= tryLoad());
  // biome-ignore lint/correctness/noComponentHookFactories: lazy is called once, at module level
  function Lazy(props: ComponentProps<C>) {
    const [, rerender] = useReducer((n: number) => n + 1, 0);
    if (!Loaded) use(preload());
    return Loaded ? <Loaded {...props} /> : <LoadError retry={() => tryLoad().then(rerender)} />;
  }
  Lazy.preload = preload as typeof preload | undefined;
  return Lazy;
}

// LoadError is the notice for a component that failed to load. It retries whenever the node responds. If a
// retry fails too, it offers to reload the page, because either the node was upgraded or the browser
// cached the failure.
function LoadError({ retry }: { retry: () => Promise<void> }) {
  const { refetch, isSuccess, isFetchedAfterMount, dataUpdatedAt } = useStatus();
  const respondedAt = isSuccess && isFetchedAfterMount ? dataUpdatedAt : 0;
  const [retried, setRetried] = useState(false);
  const retryLoad = useEffectEvent(async () => {
    for (const link of failedStyleSheets.splice(0)) link.replaceWith(link.cloneNode());
    await retry();
    setRetried(true);
  });
  useEffect(() => void refetch(), [refetch]);
  useEffect(() => {
    if (respondedAt) retryLoad();
  }, [respondedAt]);
  return (
    <Alert mb="sm" title={i18n.t("This part of the app could not be loaded")}>
      {respondedAt && retried ? (
        <Button size="xs" onClick={() => location.reload()}>
          {i18n.t("Reload page")}
        </Button>
      ) : (
        i18n.t("It will load automatically when the server responds.")
      )}
    </Alert>
  );
}

// failedStyleSheets holds the style sheets that LoadError must request again. Vite requests each one only
// once, even if the request fails.
const failedStyleSheets: HTMLLinkElement[] = [];
document.head.addEventListener(
  "error",
  ({ target }) => target instanceof HTMLLinkElement && target.rel === "stylesheet" && failedStyleSheets.push(target),
  true,
);
