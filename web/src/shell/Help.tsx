import { i18n } from "@lingui/core";
import { Accordion, Drawer, List, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { guides } from "./guides";
import { matching } from "./matching";
import type { Screen } from "./screens";

// Help shows the guides, with that of one screen open; or, all open, those that have the words which were typed.
export function Help({ screen, onClose }: { screen: Screen; onClose: () => void }) {
  const [typed, setTyped] = useState("");
  const [open, setOpen] = useState<string[]>([screen]);
  const search = (words: string) => {
    setTyped(words);
    setOpen(words.trim() ? having(words).map((g) => g.screen) : [screen]);
  };
  const found = having(typed).sort((a, b) => Number(b.screen === screen) - Number(a.screen === screen));
  return (
    <Drawer opened onClose={onClose} position="right" title={i18n.t("Help")}>
      <TextInput
        type="search"
        data-autofocus
        mb="md"
        label={i18n.t("Find in the help")}
        value={typed}
        onChange={(event) => search(event.currentTarget.value)}
      />
      <Text role="status">{found.length === 0 && i18n.t("No guide has these words. Try fewer.")}</Text>
      <Accordion multiple value={open} onChange={setOpen} variant="separated">
        {found.map((g) => (
          <Accordion.Item key={g.screen} value={g.screen}>
            <Accordion.Control>{g.label}</Accordion.Control>
            <Accordion.Panel>
              <List spacing="sm" size="sm">
                {g.steps.map((s) => (
                  <List.Item key={s}>{s}</List.Item>
                ))}
              </List>
            </Accordion.Panel>
          </Accordion.Item>
        ))}
      </Accordion>
    </Drawer>
  );
}

function having(words: string) {
  const texts = guides().map((guide) => ({ guide, label: [guide.label, ...guide.steps].join(" ") }));
  return matching(texts, words).map((text) => text.guide);
}
