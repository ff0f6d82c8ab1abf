import { i18n } from "@lingui/core";
import { CloseButton, TextInput } from "@mantine/core";
import { useDebouncedCallback } from "@mantine/hooks";
import { useState } from "react";
import { useEcho } from "../../ui/echo";

// QuickSearch looks for words within the list while they are typed.
export function QuickSearch({ text, onChange }: { text: string; onChange: (text: string) => void }) {
  const [typed, setTyped] = useState(text);
  const soon = useDebouncedCallback(useEcho(text, onChange, setTyped), 200);
  const set = (to: string) => {
    setTyped(to);
    soon(to);
  };
  return (
    <TextInput
      type="search"
      size="xs"
      w={{ base: "100%", sm: 220 }}
      aria-label={i18n.t("Find in this list")}
      placeholder={i18n.t("Find in this list")}
      value={typed}
      onChange={(e) => set(e.currentTarget.value)}
      rightSection={typed && <CloseButton size="xs" aria-label={i18n.t("Clear")} onClick={() => set("")} />}
    />
  );
}
