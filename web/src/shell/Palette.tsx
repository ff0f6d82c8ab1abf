import { i18n } from "@lingui/core";
import { Group, Text, useMantineColorScheme } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { createSpotlight, Spotlight } from "@mantine/spotlight";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type KeyboardEvent, useEffect, useRef, useState } from "react";
import { get } from "../api/client";
import { useSchema } from "../api/hooks";
import type { Api } from "../api/types";
import { type Power, useSession } from "../api/who";
import { activate, type Language, languages } from "../locales";
import { duties } from "../ui/administration";
import { Deferred } from "../ui/Deferred";
import { labelOf, pluralOf } from "../ui/labels";
import { areas, iconOf } from "./areas";
import { guides } from "./guides";
import { Icon, type IconName } from "./Icon";
import { matching } from "./matching";
import { visits } from "./recent";
import type { Screen } from "./screens";
import { signOut } from "./UserMenu";

type Found = Omit<Api["Hit"], "token">;

interface Choice {
  id: string;
  label: string;
  icon: IconName;
  detail?: string;
  run: () => void;
}

const [store, palette] = createSpotlight();

// Palette finds records as you type, pages and actions. It opens each time that asked changes.
export function Palette(props: { asked: number; onKeys: () => void; onHelp: (screen: Screen) => void }) {
  const { asked, onKeys, onHelp } = props;
  const [text, setText] = useState("");
  const [words] = useDebouncedValue(text.trim(), 120);
  useEffect(() => {
    if (asked) palette.open();
  }, [asked]);
  const records = useRecords(words);
  const { pages, actions } = useCommands(onKeys);
  const go = useNavigate();
  const advice = guides().map(
    (g): Choice => ({ id: `help/${g.screen}`, label: g.label, icon: "help", run: () => onHelp(g.screen) }),
  );
  const number = /^[+(]?[\d\s()./-]{5,}$/.test(text.trim()) ? text.trim() : undefined;
  const call: Choice[] = number
    ? [
        {
          id: "call",
          label: i18n.t("Call {number}", { number }),
          icon: "people",
          run: () => go({ href: `/call?number=${encodeURIComponent(number)}` }),
        },
      ]
    : [];
  const groups: [string, Choice[]][] = [
    [words ? i18n.t("Records") : i18n.t("Seen last"), records.choices],
    [i18n.t("Telephone"), call],
    [i18n.t("Pages"), matching(pages, text).slice(0, text ? 6 : 5)],
    [i18n.t("Actions"), matching(actions, text).slice(0, text ? 6 : 5)],
    [i18n.t("Help"), text ? matching(advice, text).slice(0, 4) : []],
  ];
  const [first] = groups.flatMap(([, choices]) => choices);
  const enter = useEnter(words !== text.trim() || records.busy, first);
  return (
    <Spotlight.Root
      store={store}
      query={text}
      onQueryChange={(to) => {
        enter.forget();
        setText(to);
      }}
      onSpotlightClose={enter.forget}
      shortcut={null}
      scrollable
      overlayProps={{ blur: 0, backgroundOpacity: 0.45 }} // without a graphics card a blur costs more than all else
      maxHeight="min(520px, 70vh)"
      aria-label={i18n.t("Find a record, a page or an action")}
    >
      <Spotlight.Search
        placeholder={i18n.t("Name, number, telephone, page or action")}
        aria-label={i18n.t("Find a record, a page or an action")}
        leftSection={<Icon name="search" />}
        onKeyDownCapture={enter.onKey}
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
          {records.trouble && <Spotlight.Empty>{records.trouble.message}</Spotlight.Empty>}
          {!first && !records.busy && !records.trouble && (
            <Spotlight.Empty>{i18n.t("Nothing is called that here.")}</Spotlight.Empty>
          )}
        </Deferred>
      </Spotlight.ActionsList>
    </Spotlight.Root>
  );
}

// useEnter has Enter take the marked choice, or the first. While the choices are stale, being those of earlier
// words, it waits for the new ones, unless one was picked with the arrows.
function useEnter(stale: boolean, first?: Choice) {
  const [pressed, setPressed] = useState<Element | null>(null); // in this dialog
  const picked = useRef(false);
  useEffect(() => {
    if (!pressed || (stale && !picked.current)) return;
    setPressed(null);
    const marked = pressed.querySelector<HTMLElement>("[data-selected]");
    if (marked) marked.click();
    else if (first) {
      palette.close();
      first.run();
    }
  }, [pressed, stale, first]);
  return {
    forget: () => {
      picked.current = false;
      setPressed(null);
    },
    onKey: (event: KeyboardEvent) => {
      if (event.key === "ArrowDown" || event.key === "ArrowUp") picked.current = true;
      if (event.key !== "Enter" || event.nativeEvent.isComposing) return;
      event.preventDefault();
      event.stopPropagation();
      setPressed(event.currentTarget.closest("[role=dialog]"));
    },
  };
}

// useRecords finds records by words, or has those that were looked at last where there are none.
function useRecords(words: string): { choices: Choice[]; busy: boolean; trouble: Error | null } {
  const go = useNavigate();
  const schema = useSchema();
  const { data: session } = useSession();
  const search = useQuery({
    queryKey: ["search", words],
    queryFn: ({ signal }) => get("search", { q: words, limit: 8 }, signal),
    enabled: words.length > 1,
    placeholderData: keepPreviousData,
    staleTime: 10_000,
  });
  const busy = search.isFetching && search.failureCount === 0; // pages and help do not wait for a node that is away
  const hits = search.isPlaceholderData && !busy ? [] : (search.data?.items ?? []);
  const found: Found[] = words ? hits : visits(session?.actor ?? "").slice(0, 5);
  return {
    busy,
    trouble: search.failureReason,
    choices: found.map((r) => {
      const entity = schema.data?.entities.find((e) => e.name === r.entity);
      return {
        id: r.id,
        label: r.title,
        icon: iconOf(r.entity),
        detail: entity && labelOf(entity),
        run: () => go({ to: `/${r.entity}/${r.id}` }),
      };
    }),
  };
}

const own = (may: Power[]) => duties().filter((d) => !d.power || may.includes(d.power));

const made = ["account", "contact", "lead", "opportunity", "activity", "case", "quote", "order"];

function useCommands(onKeys: () => void): { pages: Choice[]; actions: Choice[] } {
  const go = useNavigate();
  const schema = useSchema();
  const { data: session } = useSession();
  const { setColorScheme } = useMantineColorScheme();
  const entities = schema.data?.entities ?? [];
  const page = (to: string, label: string, icon: IconName): Choice => ({ id: to, label, icon, run: () => go({ to }) });
  const pages = [
    page("/", i18n.t("Today"), "home"),
    page("/attention", i18n.t("Attention"), "bell"),
    page("/dashboards", i18n.t("Dashboards"), "gauge"),
    page("/reports", i18n.t("Reports"), "chart"),
    page("/reports/new", i18n.t("New report"), "chart"),
    page("/desk", i18n.t("Service desk"), "clock"),
    page("/call", i18n.t("Call"), "people"),
    ...areas(entities).flatMap((a) => a.entities.map((e) => page(`/${e.name}`, pluralOf(e), iconOf(e.name)))),
    page("/agenda", i18n.t("Calendar"), "calendar"),
    page("/import", i18n.t("Imports"), "upload"),
    ...own(session?.may ?? []).map((d) => page(d.to, d.label, d.icon)),
  ];
  const actions: Choice[] = [
    ...made
      .map((name) => entities.find((e) => e.name === name))
      .filter((e) => e !== undefined)
      .map((e) => page(`/${e.name}/new`, i18n.t("New: {what}", { what: labelOf(e) }), "plus")),
    ...Object.entries(languages)
      .filter(([language]) => language !== i18n.locale)
      .map(([language, label]) => ({
        id: language,
        label: i18n.t("Language: {label}", { label }),
        icon: "language" as const,
        run: () => activate(language as Language),
      })),
    { id: "dark", label: i18n.t("Dark colours"), icon: "moon", run: () => setColorScheme("dark") },
    { id: "light", label: i18n.t("Light colours"), icon: "sun", run: () => setColorScheme("light") },
    { id: "keys", label: i18n.t("Keys"), icon: "keyboard", run: onKeys },
    {
      id: "account",
      label: i18n.t("Password and devices"),
      icon: "key",
      run: () => window.location.assign("/signin/account"),
    },
    { id: "exit", label: i18n.t("Sign out"), icon: "exit", run: signOut },
  ];
  return { pages, actions };
}
