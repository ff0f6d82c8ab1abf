import { i18n } from "@lingui/core";
import { I18nProvider, useLingui } from "@lingui/react";
import { MantineProvider } from "@mantine/core";
import { QueryClientProvider } from "@tanstack/react-query";
import { RouterProvider } from "@tanstack/react-router";
import { Suspense, useEffect } from "react";
import { queryClient } from "./api/hooks";
import { router } from "./router";
import { useDensity } from "./shell/preferences";
import { QuickCreateContext } from "./ui/form/context";
import { QuickCreate } from "./ui/form/NewButton";
import { lazy } from "./ui/lazy";
import { themes } from "./ui/theme";

const Notifications = lazy(() => import("@mantine/notifications").then((m) => ({ default: m.Notifications })));

// The Content-Security-Policy only allows style sheets with the nonce that the server put into the page.
const nonce = document.querySelector<HTMLMetaElement>("meta[name=style-nonce]")?.content ?? "";
Object.assign(globalThis, { __webpack_nonce__: nonce }); // read by the library that prevents the page from scrolling while a dialog is open

export function App() {
  const [density] = useDensity();
  useEffect(() => {
    document.documentElement.dataset.density = density;
  }, [density]);
  return (
    <I18nProvider i18n={i18n}>
      <MantineProvider theme={themes[density]} defaultColorScheme="auto" getStyleNonce={() => nonce}>
        <QueryClientProvider client={queryClient}>
          <Suspense>
            <Notifications />
          </Suspense>
          <QuickCreateContext value={QuickCreate}>
            <LocalizedRouter />
          </QuickCreateContext>
        </QueryClientProvider>
      </MantineProvider>
    </I18nProvider>
  );
}

// LocalizedRouter remounts the pages when the language changes.
function LocalizedRouter() {
  const { i18n: current } = useLingui();
  return <RouterProvider key={current.locale} router={router} />;
}
