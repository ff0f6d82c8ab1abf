import { i18n } from "@lingui/core";
import { Loader, Select } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { fetchPage, get } from "../api/client";
import { useEntity } from "../api/hooks";
import type { Api, Entity } from "../api/types";
import { titleOf } from "./title";

type Reference = Api["RecordRef"];

interface Props {
  label?: string;
  "aria-label"?: string;
  error?: string;
  withAsterisk?: boolean;
  autoFocus?: boolean;
  name: string;
  target: string;
  value: Reference | null;
  onChange: (value: Reference | null) => void;
}

async function searchRecords(entity: Entity, text: string, signal: AbortSignal): Promise<Reference[]> {
  if (text === "") {
    const firstPage = await fetchPage(entity.name, { limit: 20, fields: entity.title.join(",") }, signal);
    return firstPage.items.map((item) => ({ id: item.id, title: titleOf(entity, item) }));
  }
  return (await get("search", { q: text, entity: entity.name, limit: 20 }, signal)).items;
}

// InputLink is a lookup field that searches for the linked record as the user types.
export function InputLink({ target, value, onChange, ...common }: Props) {
  const entity = useEntity(target);
  const [text, setText] = useState(value?.title ?? "");
  const [open, setOpen] = useState(false);
  const searchText = text === value?.title ? "" : text.trim();
  const [query] = useDebouncedValue(searchText, 120);
  const results = useQuery({
    queryKey: ["list", target, "find", query],
    queryFn: ({ signal }) => searchRecords(entity as Entity, query, signal),
    enabled: open && entity !== undefined,
    placeholderData: keepPreviousData,
  });
  const candidates = [...(value ? [value] : []), ...(results.data ?? [])];
  const options = [...new Map(candidates.map((r) => [r.id, { value: r.id, label: r.title || "–" }])).values()];
  return (
    <Select
      {...common}
      data-autofocus={common.autoFocus || undefined} // tells an enclosing dialog to focus this input
      openOnFocus={!common.autoFocus} // do not cover a newly opened page with the dropdown
      searchable
      clearable={!common.withAsterisk}
      data={options}
      filter={({ options, search }) =>
        search === value?.title ? options : options.filter((o) => !("value" in o) || o.value !== value?.id)
      }
      value={value?.id ?? null}
      searchValue={text}
      onSearchChange={setText}
      onDropdownOpen={() => setOpen(true)}
      onChange={(id) => onChange(candidates.find((r) => r.id === id) ?? null)}
      nothingFoundMessage={results.isFetching ? i18n.t("Searching…") : i18n.t("No results")}
      rightSection={results.isFetching ? <Loader size="xs" /> : undefined}
    />
  );
}
