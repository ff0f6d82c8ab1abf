import { i18n } from "@lingui/core";
import { I18nProvider, useLingui } from "@lingui/react";
import { createTheme, MantineProvider, type MantineThemeOverride } from "@mantine/core";
import { QueryClientProvider } from "@tanstack/react-query";
import { RouterProvider } from "@tanstack/react-router";
import { Suspense, useEffect } from "react";
import { queryClient } from "./api/hooks";
import { router } from "./router";
import { type Density, useDensity } from "./shell/preferences";
import { lazy } from "./ui/lazy";

const Notifications = lazy(() => import("@mantine/notifications").then((m) => ({ default: m.Notifications })));

const baseTheme: MantineThemeOverride = {
  primaryColor: "cyan",
  colors: {
    // Mantine's cyan, except for shade 8 (hover), which is darker so that white text stays readable.
    cyan: [
      "#e3fafc",
      "#c5f6fa",
      "#99e9f2",
      "#66d9e8",
      "#3bc9db",
      "#22b8cf",
      "#15aabf",
      "#1098ad",
      "#0a7a8d",
      "#0b7285",
    ],
  },
  primaryShade: 9,
  autoContrast: true,
  defaultRadius: "md",
  cursorType: "pointer",
  respectReducedMotion: true,
  components: {
    Skeleton: { defaultProps: { role: "status" } }, // an accessible name requires a role
    ModalHeader: { defaultProps: { component: "div" } }, // a header element would be a second banner landmark
    DrawerHeader: { defaultProps: { component: "div" } },
    CloseButton: { defaultProps: () => ({ "aria-label": i18n.t("Close") }) },
  },
  headings: { sizes: { h1: { fontSize: "1.5rem" }, h2: { fontSize: "1.15rem" }, h3: { fontSize: "1rem" } } },
};

const themes: Record<Density, MantineThemeOverride> = {
  comfortable: createTheme(baseTheme),
  compact: createTheme({
    ...baseTheme,
    spacing: { xs: "6px", sm: "8px", md: "10px", lg: "14px", xl: "20px" },
    components: { ...baseTheme.components, Table: { defaultProps: { verticalSpacing: 3 } } },
  }),
};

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
          <LocalizedRouter />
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
