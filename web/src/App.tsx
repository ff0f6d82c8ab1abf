import { i18n } from "@lingui/core";
import { I18nProvider, useLingui } from "@lingui/react";
import { createTheme, MantineProvider, type MantineThemeOverride } from "@mantine/core";
import { QueryClientProvider } from "@tanstack/react-query";
import { RouterProvider } from "@tanstack/react-router";
import { Suspense, useEffect } from "react";
import { queries } from "./api/hooks";
import { router } from "./router";
import { type Density, useDensity } from "./shell/preferences";
import { lazy } from "./ui/lazy";

const Notifications = lazy(() => import("@mantine/notifications").then((m) => ({ default: m.Notifications })));

const roomy: MantineThemeOverride = {
  primaryColor: "cyan",
  colors: {
    // Mantine's own, but for the last but one: white text on it, under the mouse, has to be read.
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
    Skeleton: { defaultProps: { role: "status" } }, // only with a role may it have a name
    ModalHeader: { defaultProps: { component: "div" } }, // a header would be a second banner of the page
    DrawerHeader: { defaultProps: { component: "div" } },
    CloseButton: { defaultProps: () => ({ "aria-label": i18n.t("Close") }) },
  },
  headings: { sizes: { h1: { fontSize: "1.5rem" }, h2: { fontSize: "1.15rem" }, h3: { fontSize: "1rem" } } },
};

const themes: Record<Density, MantineThemeOverride> = {
  comfortable: createTheme(roomy),
  compact: createTheme({
    ...roomy,
    spacing: { xs: "6px", sm: "8px", md: "10px", lg: "14px", xl: "20px" },
    components: { ...roomy.components, Table: { defaultProps: { verticalSpacing: 3 } } },
  }),
};

// The node takes style sheets that bear the word which it has put into the page.
const nonce = document.querySelector<HTMLMetaElement>("meta[name=style-nonce]")?.content ?? "";
Object.assign(globalThis, { __webpack_nonce__: nonce }); // where the lock of scrolling behind a dialog looks for it

export function App() {
  const [density] = useDensity();
  useEffect(() => {
    document.documentElement.dataset.density = density;
  }, [density]);
  return (
    <I18nProvider i18n={i18n}>
      <MantineProvider theme={themes[density]} defaultColorScheme="auto" getStyleNonce={() => nonce}>
        <QueryClientProvider client={queries}>
          <Suspense>
            <Notifications />
          </Suspense>
          <Spoken />
        </QueryClientProvider>
      </MantineProvider>
    </I18nProvider>
  );
}

// Spoken shows the pages anew when the language changes.
function Spoken() {
  const { i18n: spoken } = useLingui();
  return <RouterProvider key={spoken.locale} router={router} />;
}
