import { i18n } from "@lingui/core";
import { Button, Group, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useState } from "react";
import { get } from "../../api/client";
import { useArticles } from "./cases";

// Articles finds an answer that was written before, and puts it into the text.
export function Articles({ onInsert }: { onInsert: (body: string) => void }) {
  const [words, setWords] = useState("");
  const [open, setOpen] = useState(false);
  const [asked] = useDebouncedValue(words.trim(), 150);
  const found = useArticles(asked, open);
  const insert = async (id: string) => {
    const article = await get(`article/${id}`, { fields: "body" }).catch(() => undefined);
    if (article?.body) onInsert(String(article.body));
    setWords("");
    setOpen(false);
  };
  return (
    <div>
      <TextInput
        size="xs"
        aria-label={i18n.t("Put in an article")}
        placeholder={i18n.t("Put in an article: type what it is about")}
        value={words}
        onFocus={() => setOpen(true)}
        onChange={(e) => setWords(e.currentTarget.value)}
      />
      {open && (
        <Group gap={4} mt={4}>
          {found.data?.map((a) => (
            <Button key={a.id} size="compact-xs" variant="light" onClick={() => insert(a.id)}>
              {a.title}
            </Button>
          ))}
        </Group>
      )}
    </div>
  );
}
