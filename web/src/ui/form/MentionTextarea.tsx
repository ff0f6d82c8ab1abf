import { i18n } from "@lingui/core";
import { Combobox, Textarea, type TextareaProps, useCombobox } from "@mantine/core";
import { useEffect, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { useUsers } from "../../api/records";
import { filterByQuery } from "../../shell/matching";
import { RecordChip } from "../RecordChip";
import { partialMention } from "./mentions";

interface Props extends Omit<TextareaProps, "value" | "onChange"> {
  value: string;
  onChange: (text: string) => void;
}

// MentionTextarea is a text area that completes the name of a user after an @.
export function MentionTextarea({ value, onChange, ...props }: Props) {
  const input = useRef<HTMLTextAreaElement>(null);
  const [caret, setCaret] = useState<number>(); // undefined: do not offer names
  const partial = caret === undefined ? undefined : partialMention(value.slice(0, caret));
  const users = (useUsers().data?.items ?? [])
    .filter((u) => u.active !== false)
    .map((u) => ({ id: u.id, label: String(u.name) }));
  const matches = partial === undefined ? [] : filterByQuery(users, partial).slice(0, 6);
  const opened = matches.length > 0;
  const combobox = useCombobox({ opened, onOpenedChange: (open) => open || setCaret(undefined) });
  const firstID = matches[0]?.id;
  const { selectFirstOption } = combobox;
  useEffect(() => {
    if (firstID) selectFirstOption();
  }, [firstID, selectFirstOption]);
  const insert = (id: string) => {
    const start = `${value.slice(0, (caret ?? 0) - (partial?.length ?? 0))}${matches.find((u) => u.id === id)?.label} `;
    flushSync(() => {
      onChange(start + value.slice(caret));
      setCaret(undefined);
    });
    input.current?.setSelectionRange(start.length, start.length);
  };
  return (
    <Combobox store={combobox} onOptionSubmit={insert} position="bottom-start" width={260} shadow="md">
      <Combobox.Target withKeyboardNavigation={opened}>
        <Textarea
          autosize
          maxRows={12}
          {...props}
          ref={input}
          value={value}
          onBlur={() => setCaret(undefined)}
          onChange={({ currentTarget }) => {
            onChange(currentTarget.value);
            setCaret(currentTarget.selectionStart);
          }}
        />
      </Combobox.Target>
      <Combobox.Dropdown hidden={!opened}>
        <Combobox.Options aria-label={i18n.t("Users")}>
          {matches.map((user) => (
            <Combobox.Option key={user.id} value={user.id}>
              <RecordChip entity="user" id={user.id} title={user.label} />
            </Combobox.Option>
          ))}
        </Combobox.Options>
      </Combobox.Dropdown>
    </Combobox>
  );
}
