import { i18n } from "@lingui/core";
import { Alert, Button } from "@mantine/core";
import { type ComponentProps, type ComponentType, use, useEffect, useEffectEvent, useReducer, useState } from "react";
import { useStatus } from "../api/hooks";

// lazy is React's, for a node that may be away: a component that cannot be loaded says so in its place and comes
// when the node is back. React's would throw, and the router's would reload the page into the browser's error.
// Until it is loaded the component has a preload, which never rejects.
// biome-ignore lint/suspicious/noExplicitAny: as in React's, or the props are not inferred
export function lazy<C extends ComponentType<any>>(load: () => Promise<{ default: C }>) {
  let Loaded: ComponentType<ComponentProps<C>> | undefined;
  let first: Promise<void> | undefined;
  const attempt = (): Promise<void> =>
    load().then((module) => {
      Loaded = module.default;
      Lazy.preload = undefined; // or the router would wait for it each time
    }, console.error);
  const preload = () => (first ??= attempt());
  // biome-ignore lint/correctness/noComponentHookFactories: lazy is called once, where a module begins
  function Lazy(props: ComponentProps<C>) {
    const [, redraw] = useReducer((n: number) => n + 1, 0);
    if (!Loaded) use(preload());
    return Loaded ? <Loaded {...props} /> : <Missing retry={() => attempt().then(redraw)} />;
  }
  Lazy.preload = preload as typeof preload | undefined;
  return Lazy;
}

// Missing tries again whenever the node answers. If that fails too, only a reload helps: the node has another
// release by now, or the browser remembers the failure.
function Missing({ retry }: { retry: () => Promise<void> }) {
  const { refetch, isSuccess, isFetchedAfterMount, dataUpdatedAt } = useStatus();
  const answered = isSuccess && isFetchedAfterMount ? dataUpdatedAt : 0;
  const [tried, setTried] = useState(false);
  const again = useEffectEvent(async () => {
    for (const link of lostStyles.splice(0)) link.replaceWith(link.cloneNode());
    await retry();
    setTried(true);
  });
  useEffect(() => void refetch(), [refetch]);
  useEffect(() => {
    if (answered) again();
  }, [answered]);
  return (
    <Alert mb="sm" title={i18n.t("This part of the app could not be loaded")}>
      {answered && tried ? (
        <Button size="xs" onClick={() => location.reload()}>
          {i18n.t("Load the page again")}
        </Button>
      ) : (
        i18n.t("It is tried again when the node answers.")
      )}
    </Alert>
  );
}

// Vite asks for the style sheet of a module only once, also if that fails.
const lostStyles: HTMLLinkElement[] = [];
document.head.addEventListener(
  "error",
  ({ target }) => target instanceof HTMLLinkElement && target.rel === "stylesheet" && lostStyles.push(target),
  true,
);
