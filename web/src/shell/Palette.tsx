import { i18n } from "@lingui/core";
import { Group, Text, useMantineColorScheme } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { createSpotlight, Spotlight } from "@mantine/spotlight";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type KeyboardEvent, Suspense, useEffect, useRef, useState } from "react";
import { api } from "../api/client";
import { useCanCreate, useCanImport, useSession } from "../api/currentUser";
import { useSchema } from "../api/hooks";
import type { Api } from "../api/types";
import { activateLanguage, type Language, languages } from "../locales";
import { useLogCall } from "../pages/call/LogCall";
import { Deferred } from "../ui/Deferred";
import { useQuickCreate } from "../ui/form/NewButton";
import { newLabel } from "../ui/form/newRecord";
import { Icon, type IconName, iconOf } from "../ui/Icon";
import { labelOf } from "../ui/labels";
import { lazy } from "../ui/lazy";
import { destinations, synonymsOf } from "./destinations";
import { guidesFor } from "./guides";
import { filterByQuery } from "./matching";
import { browsableEntities } from "./menu";
import { openNotifications } from "./NotificationBell";
import { useDensity } from "./preferences";
import { recentVisits } from "./recent";
import type { Screen } from "./screens";
import { signOut } from "./UserMenu";

const RecycleBinDialog = lazy(() => import("../pages/recyclebin/RecycleBin").then((m) => ({ default: m.RecycleBin })));

type SearchHit = Omit<Api["SearchHit"], "etag">;

interface Choice {
  id: string;
  label: string;
  icon: IconName;
  detail?: string;
  keywords?: string;
  run: () => void;
}

const [store, palette] = createSpotlight();

// Palette is the command palette: it searches records, pages and actions as you type. It opens whenever
// openCount changes.
export function Palette(props: { openCount: number; onShowShortcuts: () => void; onHelp: (screen: Screen) => void }) {
  const { openCount, onShowShortcuts, onHelp } = props;
  const [text, setText] = useState("");
  const [query] = useDebouncedValue(text.trim(), 120);
  useEffect(() => {
    if (openCount) palette.open();
  }, [openCount]);
  const records = useRecordSearch(query);
  const [recycleBin, setRecycleBin] = useState<string>(); // the entity whose recycle bin is open
  const { pages, actions, dialogs } = useCommands(onShowShortcuts, setRecycleBin);
  const navigate = useNavigate();
  const { data: session } = useSession();
  const helpTopics = guidesFor(session?.privileges ?? []).map(
    (g): Choice => ({ id: `help/${g.screen}`, label: g.label, icon: "help", run: () => onHelp(g.screen) }),
  );
  const phoneNumber = /^[+(]?[\d\s()./-]{5,}$/.test(text.trim()) ? text.trim() : undefined;
  const callChoices: Choice[] = phoneNumber
    ? [
        {
          id: "call",
          label: i18n.t("Call {number}", { number: phoneNumber }),
          icon: "phone",
          run: () => navigate({ href: `/call?number=${encodeURIComponent(phoneNumber)}` }),
        },
      ]
    : [];
  const groups: [string, Choice[]][] = [
    [query ? i18n.t("Records") : i18n.t("Recently viewed"), records.choices],
    [i18n.t("Phone"), callChoices],
    [i18n.t("Pages"), filterByQuery(pages, text).slice(0, text ? 6 : 5)],
    [i18n.t("Actions"), filterByQuery(actions, text).slice(0, text ? 6 : 5)],
    [i18n.t("Help"), text ? filterByQuery(helpTopics, text).slice(0, 4) : []],
  ];
  const [firstChoice] = groups.flatMap(([, choices]) => choices);
  const enterKey = useEnterKey(query !== text.trim() || records.busy, firstChoice);
  return (
    <>
      <Spotlight.Root
        store={store}
        query={text}
        onQueryChange={(to) => {
          enterKey.reset();
          setText(to);
        }}
        onSpotlightClose={enterKey.reset}
        shortcut={null}
        scrollable
        overlayProps={{ blur: 0, backgroundOpacity: 0.45 }} // blur dominates rendering time without a GPU
        maxHeight="min(520px, 70vh)"
        aria-label={i18n.t("Search records, pages, and actions")}
      >
        <Spotlight.Search
          placeholder={i18n.t("Search by name, number, phone, page, or action")}
          aria-label={i18n.t("Search records, pages, and actions")}
          leftSection={<Icon name="search" />}
          onKeyDownCapture={enterKey.onKey}
        />
        <Spotlight.ActionsList>
          <Deferred>
            {groups.map(
              ([label, choices]) =>
                choices.length > 0 && (
                  <Spotlight.ActionsGroup key={label} label={label}>
                    {choices.map((c) => (
                      <Spotlight.Action key={c.id} onClick={c.run}>
                        <Group gap="sm" wrap="nowrap" w="100%">
                          <Icon name={c.icon} />
                          <Text size="sm" truncate flex={1}>
                            {c.label}
                          </Text>
                          {c.detail && (
                            <Text size="xs" opacity={0.8}>
                              {c.detail}
                            </Text>
                          )}
                        </Group>
                      </Spotlight.Action>
                    ))}
                  </Spotlight.ActionsGroup>
                ),
            )}
            {records.error && <Spotlight.Empty>{records.error.message}</Spotlight.Empty>}
            {!firstChoice && !records.busy && !records.error && (
              <Spotlight.Empty>{i18n.t("No results")}</Spotlight.Empty>
            )}
          </Deferred>
        </Spotlight.ActionsList>
      </Spotlight.Root>
      <Suspense>
        {recycleBin && <RecycleBinDialog entity={recycleBin} onClose={() => setRecycleBin(undefined)} />}
      </Suspense>
      {dialogs}
    </>
  );
}

// useEnterKey makes Enter run the highlighted choice, or firstChoice if none is highlighted. stale means
// that the listed choices belong to an earlier query. Enter then takes effect when the new choices arrive,
// unless the user picked one with the arrow keys.
function useEnterKey(stale: boolean, firstChoice?: Choice) {
  const [pendingEnterDialog, setPendingEnterDialog] = useState<Element | null>(null); // the dialog in which Enter was pressed
  const pickedWithArrows = useRef(false);
  useEffect(() => {
    if (!pendingEnterDialog || (stale && !pickedWithArrows.current)) return;
    setPendingEnterDialog(null);
    const highlighted = pendingEnterDialog.querySelector<HTMLElement>("[data-selected]");
    if (highlighted) highlighted.click();
    else if (firstChoice) {
      palette.close();
      firstChoice.run();
    }
  }, [pendingEnterDialog, stale, firstChoice]);
  return {
    reset: () => {
      pickedWithArrows.current = false;
      setPendingEnterDialog(null);
    },
    onKey: (event: KeyboardEvent) => {
      if (event.key === "ArrowDown" || event.key === "ArrowUp") pickedWithArrows.current = true;
      if (event.key !== "Enter" || event.nativeEvent.isComposing) return;
      event.preventDefault();
      event.stopPropagation();
      setPendingEnterDialog(event.currentTarget.closest("[role=dialog]"));
    },
  };
}

// useRecordSearch searches records, or returns the recently viewed ones if the query is empty.
function useRecordSearch(query: string): { choices: Choice[]; busy: boolean; error: Error | null } {
  const navigate = useNavigate();
  const schema = useSchema();
  const { data: session } = useSession();
  const search = useQuery({
    queryKey: ["search", query],
    queryFn: ({ signal }) => api.get("/search", { query: { q: query, limit: 8 }, signal }),
    enabled: query.length > 1,
    placeholderData: keepPreviousData,
    staleTime: 10_000,
  });
  const busy = search.isFetching && search.failureCount === 0; // false during retries, so Enter can open pages and help while the node is unreachable
  const hits = search.isPlaceholderData && !busy ? [] : (search.data?.items ?? []);
  const results: SearchHit[] = query ? hits : recentVisits(session?.actor ?? "").slice(0, 5);
  return {
    busy,
    error: search.failureReason,
    choices: results.map((r) => {
      const entity = schema.data?.entities.find((e) => e.name === r.entity);
      return {
        id: `${r.entity}/${r.id}`,
        label: r.title,
        icon: iconOf(r.entity),
        detail: entity && labelOf(entity),
        run: () => navigate({ to: "/$entity/$id", params: { entity: r.entity, id: r.id } }),
      };
    }),
  };
}

function useCommands(onShowShortcuts: () => void, onRecycleBin: (entity: string) => void) {
  const navigate = useNavigate();
  const schema = useSchema();
  const { data: session } = useSession();
  const canImport = useCanImport();
  const canCreate = useCanCreate();
  const [create, createDialog] = useQuickCreate();
  const [logCall, callDialog] = useLogCall();
  const [, setDensity] = useDensity();
  const { setColorScheme } = useMantineColorScheme();
  const entities = schema.data?.entities ?? [];
  const pages = destinations(entities, session?.privileges ?? [], canImport, session?.user?.id).map(
    ({ to, view, board, recycleBin, ...rest }): Choice => ({
      ...rest,
      id: [to, view, board, recycleBin].join(),
      run: async () => {
        await navigate({ to, search: { view, board } });
        if (recycleBin) onRecycleBin(recycleBin);
      },
    }),
  );
  const actions: Choice[] = [
    ...(logCall ? [{ id: "call", label: i18n.t("Log call"), icon: "phone" as const, run: logCall }] : []),
    ...browsableEntities(entities)
      .filter((e) => canCreate(e.name))
      .map((e) => ({
        id: `new/${e.name}`,
        label: newLabel(e),
        icon: "plus" as const,
        keywords: `${i18n.t("create, add")} ${synonymsOf(e.name) ?? ""}`,
        run: () => create(e),
      })),
    {
      id: "notifications",
      label: i18n.t("Notifications"),
      icon: "bell",
      keywords: i18n.t("mentions, inbox, reminders"),
      run: openNotifications,
    },
    ...Object.entries(languages)
      .filter(([language]) => language !== i18n.locale)
      .map(([language, label]) => ({
        id: language,
        label: i18n.t("Language: {label}", { label }),
        icon: "language" as const,
        run: () => activateLanguage(language as Language),
      })),
    {
      id: "dark",
      label: i18n.t("Dark theme"),
      icon: "moon",
      keywords: i18n.t("mode, appearance"),
      run: () => setColorScheme("dark"),
    },
    {
      id: "light",
      label: i18n.t("Light theme"),
      icon: "sun",
      keywords: i18n.t("mode, appearance"),
      run: () => setColorScheme("light"),
    },
    {
      id: "compact",
      label: `${i18n.t("Density")}: ${i18n.t("Compact")}`,
      icon: "list",
      run: () => setDensity("compact"),
    },
    {
      id: "comfortable",
      label: `${i18n.t("Density")}: ${i18n.t("Comfortable")}`,
      icon: "list",
      run: () => setDensity("comfortable"),
    },
    { id: "keys", label: i18n.t("Keyboard shortcuts"), icon: "keyboard", run: onShowShortcuts },
    {
      id: "account",
      label: i18n.t("Account security"),
      icon: "key",
      keywords: i18n.t("password, passkey, two-factor, profile"),
      run: () => window.location.assign("/signin/account"),
    },
    { id: "exit", label: i18n.t("Sign out"), icon: "exit", keywords: i18n.t("log out, logout"), run: signOut },
  ];
  return {
    pages,
    actions,
    dialogs: (
      <>
        {createDialog}
        {callDialog}
      </>
    ),
  };
}
