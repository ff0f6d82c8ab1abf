import { i18n } from "@lingui/core";
import { Combobox, Text, Textarea, useCombobox } from "@mantine/core";
import { useRef } from "react";
import { flushSync } from "react-dom";
import type { Entity } from "../../api/types";
import { applied, markAt, suggestions, wordAt } from "./completion";
import css from "./design.module.css";

interface Props {
  entity?: Entity;
  entities: Entity[];
  text: string;
  onText: (text: string) => void;
  error?: string;
  place?: string; // of the error: "line:column"
}

// Expression is where a rule is written. It offers names while they are typed, and marks a mistake.
export function Expression({ entity, entities, text, onText, error, place = "" }: Props) {
  const area = useRef<HTMLTextAreaElement>(null);
  const box = useCombobox();
  const at = area.current?.selectionStart ?? text.length;
  const names = suggestions(wordAt(text, at), entity, entities);
  const mark = error && markAt(text, place);
  const take = (name: string) => {
    const next = applied(text, at, name);
    flushSync(() => onText(next.text)); // the caret has to be in place before the next key
    box.closeDropdown();
    area.current?.setSelectionRange(next.at, next.at);
  };
  return (
    <div>
      <Combobox store={box} onOptionSubmit={take}>
        <Combobox.Target withKeyboardNavigation={box.dropdownOpened && names.length > 0}>
          <Textarea
            ref={area}
            className={css.expression}
            label={i18n.t("Condition")}
            description={i18n.t('Names of fields, as stage != "Closed Won" || amount > 0')}
            value={text}
            onChange={(e) => {
              onText(e.currentTarget.value);
              box.openDropdown();
              box.selectFirstOption();
            }}
            onBlur={() => box.closeDropdown()}
            error={mark ? true : error}
            autosize
            minRows={2}
            maxLength={4096}
            spellCheck={false}
            autoCapitalize="off"
            required
          />
        </Combobox.Target>
        <Combobox.Dropdown hidden={names.length === 0}>
          <Combobox.Options>
            {names.map((name) => (
              <Combobox.Option key={name} value={name}>
                {name}
              </Combobox.Option>
            ))}
          </Combobox.Options>
        </Combobox.Dropdown>
      </Combobox>
      {mark && (
        <div role="alert">
          <pre className={css.mistake}>{mark}</pre>
          <Text size="sm" c="red">
            {error}
          </Text>
        </div>
      )}
    </div>
  );
}
