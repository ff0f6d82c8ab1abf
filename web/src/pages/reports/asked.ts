import { useNavigate, useSearch } from "@tanstack/react-router";
import { useCallback, useMemo } from "react";
import { parts, type Saved } from "../../api/reports";

type Texts = Partial<Record<(typeof parts)[number], string>>;

export type Change = (part: Partial<Saved>) => void;

// useAsked returns the report that is being built: what was saved, with what the address says was
// changed since. So a reload and the back button lose nothing.
export function useAsked(saved: Saved): [Saved, Change, boolean] {
  const search = useSearch({ strict: false }) as Texts;
  const navigate = useNavigate();
  const text = JSON.stringify(search);
  const asked = useMemo(() => laid(saved, JSON.parse(text)), [saved, text]);
  const change = useCallback<Change>(
    (part) => {
      navigate({
        to: ".",
        search: ((old: Texts) => {
          const next = { ...laid(saved, old), ...part };
          const changed = parts.filter((f) => String(next[f] ?? "") !== String(saved[f] ?? ""));
          return Object.fromEntries(changed.map((f) => [f, String(next[f] ?? "")]));
        }) as never,
        replace: true,
        resetScroll: false,
      });
    },
    [navigate, saved],
  );
  return [asked, change, parts.some((f) => f in search)];
}

function laid(saved: Saved, texts: Texts): Saved {
  const given = Object.fromEntries(parts.filter((f) => f in texts).map((f) => [f, String(texts[f] ?? "")]));
  const out = { ...saved, ...given } as Saved;
  return { ...out, limit: Number(out.limit) || undefined };
}
