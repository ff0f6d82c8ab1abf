import { i18n } from "@lingui/core";
import { Loader, Select } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { get, page } from "../api/client";
import { useEntity } from "../api/hooks";
import type { Api, Entity } from "../api/types";
import { titleOf } from "./title";

type Reference = Api["Titled"];

interface Props {
  label?: string;
  "aria-label"?: string;
  error?: string;
  withAsterisk?: boolean;
  autoFocus?: boolean;
  name: string;
  target: string;
  typed: Reference | null;
  onType: (typed: Reference | null) => void;
}

async function find(entity: Entity, text: string, signal: AbortSignal): Promise<Reference[]> {
  if (text === "") {
    const first = await page(entity.name, { limit: 20, fields: entity.title.join(",") }, signal);
    return first.items.map((item) => ({ id: item.id, title: titleOf(entity, item) }));
  }
  return (await get("search", { q: text, entity: entity.name, limit: 20 }, signal)).items;
}

// InputLink finds the record to link to while its name is typed.
export function InputLink({ target, typed, onType, ...common }: Props) {
  const entity = useEntity(target);
  const [text, setText] = useState(typed?.title ?? "");
  const [open, setOpen] = useState(false);
  const asked = text === typed?.title ? "" : text.trim();
  const [query] = useDebouncedValue(asked, 120);
  const found = useQuery({
    queryKey: ["list", target, "find", query],
    queryFn: ({ signal }) => find(entity as Entity, query, signal),
    enabled: open && entity !== undefined,
    placeholderData: keepPreviousData,
  });
  const known = [...(typed ? [typed] : []), ...(found.data ?? [])];
  const options = [...new Map(known.map((r) => [r.id, { value: r.id, label: r.title || "–" }])).values()];
  return (
    <Select
      {...common}
      data-autofocus={common.autoFocus || undefined} // in a dialog
      openOnFocus={!common.autoFocus} // a page that has just come is not covered by a list
      searchable
      clearable={!common.withAsterisk}
      data={options}
      filter={({ options, search }) =>
        search === typed?.title ? options : options.filter((o) => !("value" in o) || o.value !== typed?.id)
      }
      value={typed?.id ?? null}
      searchValue={text}
      onSearchChange={setText}
      onDropdownOpen={() => setOpen(true)}
      onChange={(id) => onType(known.find((r) => r.id === id) ?? null)}
      nothingFoundMessage={found.isFetching ? i18n.t("Looking…") : i18n.t("Nothing like this")}
      rightSection={found.isFetching ? <Loader size="xs" /> : undefined}
    />
  );
}
