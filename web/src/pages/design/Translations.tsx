import { i18n } from "@lingui/core";
import { Button, Group, Stack, Table, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import type { Entity } from "../../api/types";
import { firstCustomId } from "../../shell/menu";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { useSchemaProposal } from "./Review";

const languages = ["en", "fr", "es", "sk"];

// TranslationsEditor edits the labels of an entity, its sections, fields and options in each language.
export function TranslationsEditor({ entity, editable }: { entity: Entity; editable: boolean }) {
  const { propose, formError, busy, review } = useSchemaProposal();
  const [translations, setTranslations] = useState(entity.translations ?? {});
  const [label, setLabel] = useState(entity.label);
  const [plural, setPlural] = useState(entity.plural);
  const customFields = entity.fields.filter((f) => entity.id >= firstCustomId || f.id >= firstCustomId);
  const translatableLabels = [
    ...(entity.id >= firstCustomId ? [label, plural] : []),
    ...(entity.effective_layout.page && entity.effective_layout.page.length > 1
      ? entity.effective_layout.page.map((s) => s.label)
      : []),
    ...customFields.flatMap((f) => [f.label, ...(f.options ?? []).map((o) => o.label ?? o.value)]),
  ];
  const setTranslation = (language: string, text: string, translated: string) => {
    const { [text]: _, ...rest } = translations[language] ?? {};
    setTranslations({ ...translations, [language]: translated ? { ...rest, [text]: translated } : rest });
  };
  const languageNames = new Intl.DisplayNames(i18n.locale, { type: "language" });
  const save = () => {
    const nonEmpty = Object.entries(translations).filter(([, translated]) => Object.keys(translated).length > 0);
    propose(
      { name: entity.name, label, plural, translations: nonEmpty.length ? Object.fromEntries(nonEmpty) : null },
      () => {},
    );
  };
  return (
    <Stack>
      <ErrorAlert error={formError?.text} />
      <Group>
        <TextInput
          label={i18n.t("Singular label")}
          value={label}
          disabled={!editable}
          onChange={(e) => setLabel(e.currentTarget.value)}
        />
        <TextInput
          label={i18n.t("Plural label")}
          value={plural}
          disabled={!editable}
          onChange={(e) => setPlural(e.currentTarget.value)}
        />
      </Group>
      <Text size="sm">
        {i18n.t("Users see the translation for their language, or the original label if there is none.")}
      </Text>
      <Table.ScrollContainer minWidth={720} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
        <Table aria-label={i18n.t("Translations")}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Label")}</Table.Th>
              {languages.map((l) => (
                <Table.Th key={l}>{languageNames.of(l)}</Table.Th>
              ))}
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {[...new Set(translatableLabels)].map((text) => (
              <Table.Tr key={text}>
                <Table.Th scope="row">{text}</Table.Th>
                {languages.map((l) => (
                  <Table.Td key={l}>
                    <TextInput
                      size="xs"
                      aria-label={`${text}, ${languageNames.of(l)}`}
                      value={translations[l]?.[text] ?? ""}
                      disabled={!editable}
                      onChange={(e) => setTranslation(l, text, e.currentTarget.value)}
                      maxLength={60}
                    />
                  </Table.Td>
                ))}
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      </Table.ScrollContainer>
      {editable && (
        <Button style={{ alignSelf: "flex-start" }} loading={busy} onClick={save}>
          {i18n.t("Continue")}
        </Button>
      )}
      {review}
    </Stack>
  );
}
