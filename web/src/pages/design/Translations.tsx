import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack, Table, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import type { Entity } from "../../api/types";
import { firstOwn } from "../../shell/areas";
import { useProposal } from "./Review";

const languages = ["en", "fr", "es", "sk"];

// Translations says what an entity and what belongs to it is called in each language.
export function Translations({ entity, changeable }: { entity: Entity; changeable: boolean }) {
  const { propose, fault, busy, review } = useProposal();
  const [all, setAll] = useState(entity.translations ?? {});
  const [label, setLabel] = useState(entity.label);
  const [plural, setPlural] = useState(entity.plural);
  const own = entity.fields.filter((f) => entity.id >= firstOwn || f.id >= firstOwn);
  const texts = [
    ...(entity.id >= firstOwn ? [label, plural] : []),
    ...(entity.shown.page && entity.shown.page.length > 1 ? entity.shown.page.map((s) => s.label) : []),
    ...own.flatMap((f) => [f.label, ...(f.options ?? []).map((o) => o.label ?? o.value)]),
  ];
  const set = (language: string, text: string, said: string) => {
    const { [text]: _, ...rest } = all[language] ?? {};
    setAll({ ...all, [language]: said ? { ...rest, [text]: said } : rest });
  };
  const names = new Intl.DisplayNames(i18n.locale, { type: "language" });
  const save = () => {
    const some = Object.entries(all).filter(([, said]) => Object.keys(said).length > 0);
    propose(
      { name: entity.name, label, plural, translations: some.length ? Object.fromEntries(some) : null },
      () => {},
    );
  };
  return (
    <Stack>
      {fault && (
        <Alert color="red" role="alert">
          {fault.text}
        </Alert>
      )}
      <Group>
        <TextInput
          label={i18n.t("One of them")}
          value={label}
          disabled={!changeable}
          onChange={(e) => setLabel(e.currentTarget.value)}
        />
        <TextInput
          label={i18n.t("Many of them")}
          value={plural}
          disabled={!changeable}
          onChange={(e) => setPlural(e.currentTarget.value)}
        />
      </Group>
      <Text size="sm">
        {i18n.t("Who uses the app in another language sees what you write there, and else the name itself.")}
      </Text>
      <Table.ScrollContainer minWidth={720} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
        <Table aria-label={i18n.t("Other languages")}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Name")}</Table.Th>
              {languages.map((l) => (
                <Table.Th key={l}>{names.of(l)}</Table.Th>
              ))}
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {[...new Set(texts)].map((text) => (
              <Table.Tr key={text}>
                <Table.Th scope="row">{text}</Table.Th>
                {languages.map((l) => (
                  <Table.Td key={l}>
                    <TextInput
                      size="xs"
                      aria-label={`${text}, ${names.of(l)}`}
                      value={all[l]?.[text] ?? ""}
                      disabled={!changeable}
                      onChange={(e) => set(l, text, e.currentTarget.value)}
                      maxLength={60}
                    />
                  </Table.Td>
                ))}
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      </Table.ScrollContainer>
      {changeable && (
        <Button style={{ alignSelf: "flex-start" }} loading={busy} onClick={save}>
          {i18n.t("Continue")}
        </Button>
      )}
      {review}
    </Stack>
  );
}
