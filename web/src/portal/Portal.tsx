import { i18n } from "@lingui/core";
import { I18nProvider, useLingui } from "@lingui/react";
import {
  Alert,
  Anchor,
  Button,
  createTheme,
  Group,
  type MantineColorsTuple,
  MantineProvider,
  NativeSelect,
  Stack,
  Text,
  Title,
} from "@mantine/core";
import { useEffect, useState } from "react";
import { ask, type Fault, follow, onEnd, plain } from "./ask";
import { Cases } from "./Cases";
import { Details } from "./Details";
import { Invoices } from "./Invoices";
import { forgetKept } from "./kept";
import { choose, type Language, languages } from "./language";
import { Orders } from "./Orders";
import { leads, usePlace } from "./place";
import { SignIn } from "./SignIn";
import type { About, Me } from "./who";

// shades are ten of a colour, from near white to the colour itself.
function shades(colour: string): MantineColorsTuple {
  const parts = [1, 3, 5].map((i) => Number.parseInt(colour.slice(i, i + 2), 16));
  const shade = (_: unknown, i: number) =>
    `#${parts
      .map((p) =>
        Math.round(p + (255 - p) * (1 - i / 9) * 0.92)
          .toString(16)
          .padStart(2, "0"),
      )
      .join("")}`;
  return Array.from({ length: 10 }, shade) as unknown as MantineColorsTuple;
}

const nonce = document.querySelector<HTMLMetaElement>("meta[name=style-nonce]")?.content ?? "";

export function Portal({ about }: { about: About }) {
  const [theme] = useState(() =>
    createTheme({
      colors: { company: shades(about.colour || "#0b7285") },
      primaryColor: "company",
      primaryShade: 9,
      autoContrast: true,
      defaultRadius: "md",
      respectReducedMotion: true,
    }),
  );
  return (
    <I18nProvider i18n={i18n}>
      <MantineProvider theme={theme} defaultColorScheme="auto" getStyleNonce={() => nonce}>
        <Known about={about} />
      </MantineProvider>
    </I18nProvider>
  );
}

// Known shows who is signed in what is his, and lets others in.
function Known({ about }: { about: About }) {
  const { i18n: spoken } = useLingui();
  const [me, setMe] = useState<Me | null>();
  const [fault, setFault] = useState<Fault>();
  useEffect(() => {
    onEnd(() => setMe(null));
    ask("GET", "session").then(setMe, (f: Fault) => (f.status === 401 ? setMe(null) : setFault(f)));
  }, []);
  const leave = async () => {
    setFault(undefined);
    try {
      await ask("DELETE", "session");
    } catch (error) {
      if ((error as Fault).status !== 401) return setFault(error as Fault); // the session still lets in
    }
    forgetKept();
    setMe(null);
  };
  const known = Boolean(me);
  useEffect(() => (known ? follow() : undefined), [known]);
  return (
    <div className="sheet" key={spoken.locale}>
      <Group component="header" justify="space-between" mb="md" className="unprinted">
        <Text fw={700} size="lg">
          {about.company}
        </Text>
        <Group gap="xs">
          <NativeSelect
            size="xs"
            aria-label={i18n.t("Language")}
            value={spoken.locale}
            onChange={(e) => choose(e.currentTarget.value as Language)}
            data={Object.entries(languages).map(([value, label]) => ({ value, label }))}
          />
          {me && (
            <Button size="xs" variant="default" onClick={leave}>
              {i18n.t("Sign out")}
            </Button>
          )}
        </Group>
      </Group>
      {fault && me !== null && (
        <Alert color="red" role="alert">
          {me ? plain(fault) : i18n.t("This cannot be shown now. Try again in a moment.")}
        </Alert>
      )}
      {me === null && <SignIn about={about} onIn={setMe} />}
      {me && <Pages me={me} />}
    </div>
  );
}

function Pages({ me }: { me: Me }) {
  const [page = "orders", id] = usePlace();
  const places: Record<string, string> = {
    orders: i18n.t("Orders"),
    invoices: i18n.t("Invoices"),
    help: i18n.t("Help"),
    details: i18n.t("My details"),
  };
  const title = places[page];
  useEffect(() => {
    document.title = title ?? "";
  }, [title]);
  return (
    <>
      <nav className="places unprinted" aria-label={i18n.t("Pages")}>
        {Object.entries(places).map(([name, label]) => (
          <a key={name} {...leads(name)} aria-current={name === page ? "page" : undefined}>
            {label}
          </a>
        ))}
      </nav>
      <main>
        {page === "orders" && <Orders me={me} id={id} />}
        {page === "invoices" && <Invoices id={id} />}
        {page === "help" && <Cases me={me} id={id} />}
        {page === "details" && <Details me={me} />}
        {!title && (
          <Stack mt="lg">
            <Title order={1}>{i18n.t("There is nothing here with this address.")}</Title>
            <Anchor {...leads("orders")} underline="always">
              {i18n.t("Orders")}
            </Anchor>
          </Stack>
        )}
      </main>
    </>
  );
}
