import { i18n } from "@lingui/core";
import { Button, Group, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useState } from "react";
import { api } from "../../api/client";
import { useArticles } from "./cases";

// ArticlePicker searches the knowledge base and inserts an article into the reply.
export function ArticlePicker({ onInsert }: { onInsert: (body: string) => void }) {
  const [search, setSearch] = useState("");
  const [open, setOpen] = useState(false);
  const [query] = useDebouncedValue(search.trim(), 150);
  const articles = useArticles(query, open);
  const insert = async (id: string) => {
    const article = await api
      .get("/{entity}/{id}", { path: { entity: "article", id }, query: { fields: "body" } })
      .catch(() => undefined);
    if (article?.body) onInsert(String(article.body));
    setSearch("");
    setOpen(false);
  };
  return (
    <div style={{ flex: "1 1 12rem", minWidth: 0 }}>
      <TextInput
        size="xs"
        aria-label={i18n.t("Insert article")}
        placeholder={i18n.t("Search for an article to insert")}
        value={search}
        onFocus={() => setOpen(true)}
        onChange={(e) => setSearch(e.currentTarget.value)}
      />
      {open && (
        <Group gap={4} mt={4}>
          {articles.data?.map((a) => (
            <Button key={a.id} size="compact-xs" variant="light" onClick={() => insert(a.id)}>
              {a.title}
            </Button>
          ))}
        </Group>
      )}
    </div>
  );
}
