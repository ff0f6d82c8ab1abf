import { i18n } from "@lingui/core";
import { Combobox, Text, Textarea, useCombobox } from "@mantine/core";
import { useRef } from "react";
import { flushSync } from "react-dom";
import type { Entity } from "../../api/types";
import { applySuggestion, errorMarker, suggestionsFor, wordAt } from "./completion";
import css from "./design.module.css";

interface Props {
  entity?: Entity;
  entities: Entity[];
  text: string;
  onChange: (text: string) => void;
  error?: string;
  errorPosition?: string; // error position as "line:column"
}

// ExpressionInput edits a rule expression, with autocompletion and an error marker.
export function ExpressionInput({ entity, entities, text, onChange, error, errorPosition = "" }: Props) {
  const textarea = useRef<HTMLTextAreaElement>(null);
  const combobox = useCombobox();
  const caret = textarea.current?.selectionStart ?? text.length;
  const suggestions = suggestionsFor(wordAt(text, caret), entity, entities);
  const marker = error && errorMarker(text, errorPosition);
  const acceptSuggestion = (name: string) => {
    const next = applySuggestion(text, caret, name);
    flushSync(() => onChange(next.text)); // render now, so the caret can be set before the next keystroke
    combobox.closeDropdown();
    textarea.current?.setSelectionRange(next.at, next.at);
  };
  return (
    <div>
      <Combobox store={combobox} onOptionSubmit={acceptSuggestion}>
        <Combobox.Target withKeyboardNavigation={combobox.dropdownOpened && suggestions.length > 0}>
          <Textarea
            ref={textarea}
            className={css.expression}
            label={i18n.t("Condition")}
            description={i18n.t('Use field API names, for example: stage != "Closed Won" || amount > 0')}
            value={text}
            onChange={(e) => {
              onChange(e.currentTarget.value);
              combobox.openDropdown();
              combobox.selectFirstOption();
            }}
            onBlur={() => combobox.closeDropdown()}
            error={marker ? true : error}
            autosize
            minRows={2}
            maxLength={4096}
            spellCheck={false}
            autoCapitalize="off"
            required
          />
        </Combobox.Target>
        <Combobox.Dropdown hidden={suggestions.length === 0}>
          <Combobox.Options>
            {suggestions.map((name) => (
              <Combobox.Option key={name} value={name}>
                {name}
              </Combobox.Option>
            ))}
          </Combobox.Options>
        </Combobox.Dropdown>
      </Combobox>
      {marker && (
        <div role="alert">
          <pre className={css.errorMarker}>{marker}</pre>
          <Text size="sm" c="red">
            {error}
          </Text>
        </div>
      )}
    </div>
  );
}
