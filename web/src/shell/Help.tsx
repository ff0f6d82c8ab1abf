import { i18n } from "@lingui/core";
import { Accordion, Drawer, List, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { guides } from "./guides";
import { filterByQuery } from "./matching";
import type { Screen } from "./screens";

// Help shows the guides, with the guide for the given screen expanded. A search shows and expands all
// matching guides.
export function Help({ screen, onClose }: { screen: Screen; onClose: () => void }) {
  const [query, setQuery] = useState("");
  const [expandedScreens, setExpandedScreens] = useState<string[]>([screen]);
  const search = (words: string) => {
    setQuery(words);
    setExpandedScreens(words.trim() ? searchGuides(words).map((g) => g.screen) : [screen]);
  };
  const results = searchGuides(query).sort((a, b) => Number(b.screen === screen) - Number(a.screen === screen));
  return (
    <Drawer opened onClose={onClose} position="right" title={i18n.t("Help")}>
      <TextInput
        type="search"
        data-autofocus
        mb="md"
        label={i18n.t("Search help")}
        value={query}
        onChange={(event) => search(event.currentTarget.value)}
      />
      <Text role="status">{results.length === 0 && i18n.t("No results. Try fewer words.")}</Text>
      <Accordion multiple value={expandedScreens} onChange={setExpandedScreens} variant="separated">
        {results.map((g) => (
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

function searchGuides(words: string) {
  const texts = guides().map((guide) => ({ guide, label: [guide.label, ...guide.steps].join(" ") }));
  return filterByQuery(texts, words).map((text) => text.guide);
}
