import { TagsInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api, fetchPage } from "../../api/client";
import { useSchema } from "../../api/hooks";
import { formatAddress, splitAddresses } from "./addresses";

interface Props {
  label: string;
  value: string[];
  onChange: (addresses: string[]) => void;
  error?: string;
  autoFocus?: boolean;
}

// Recipients takes email addresses, and suggests those of contacts, leads and colleagues.
export function Recipients({ onChange, ...props }: Props) {
  const [text, setText] = useState("");
  const [query] = useDebouncedValue(text.trim(), 120);
  const entities = (useSchema().data?.entities ?? []).filter(
    (e) => ["contact", "lead", "user"].includes(e.name) && e.fields.some((f) => f.name === "email"),
  );
  const { data = [] } = useQuery({
    queryKey: ["list", "contact", "addresses", query],
    queryFn: async ({ signal }) =>
      (await Promise.all(entities.map((e) => findAddresses(e.name, query, signal)))).flat(),
    enabled: query.length > 1,
  });
  return (
    <TagsInput
      {...props}
      data-autofocus={props.autoFocus || undefined}
      flex={1}
      miw={0}
      inputMode="email"
      autoCapitalize="off"
      data={text ? [...new Set(data)] : []}
      filter={({ options }) => options}
      searchValue={text}
      onSearchChange={setText}
      splitChars={[]}
      onChange={(values) => onChange([...new Set(values.flatMap(splitAddresses))])}
      // The form's shortcut would send the email without the address that is being typed.
      onKeyDown={(e) => e.key === "Enter" && text !== "" && e.stopPropagation()}
    />
  );
}

async function findAddresses(entity: string, q: string, signal: AbortSignal): Promise<string[]> {
  const hits = (await api.get("/search", { query: { q, entity, limit: 5 }, signal })).items;
  if (hits.length === 0) return [];
  const filter = `id in ${JSON.stringify(hits.map((hit) => hit.id))}`;
  const { items } = await fetchPage(entity, { filter, fields: "email" }, signal);
  return hits.flatMap((hit) => {
    const email = items.find((item) => item.id === hit.id)?.email;
    return email ? [formatAddress(hit.title, String(email))] : [];
  });
}
