import { i18n } from "@lingui/core";
import { Text, UnstyledButton } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import type { KeyboardEvent } from "react";
import { type Note, tokenOf, waiting } from "../../api/records";
import type { Field, Item } from "../../api/types";
import { fault, isLong, typedOf } from "../../ui/entry";
import { Input } from "../../ui/Input";
import { Saved } from "../../ui/Saved";
import { textOf, Value } from "../../ui/Value";
import { Compare } from "./Compare";
import { type Editing, editButton, isOvertaken, mayEdit } from "./editing";
import { OtherValue } from "./OtherValue";
import css from "./record.module.css";
import { Sealed } from "./Sealed";

interface Props {
  field: Field;
  item: Item;
  editing: Editing;
  notes: Note[];
  written: boolean; // by the last edit made here
  waits: boolean; // for the masters
  first: boolean; // of those that are edited together
}

const opens = new Set<Field["kind"]>(["email", "phone", "url", "link"]);

export function FieldRow({ field, item, editing, notes, written, waits, first }: Props) {
  const value = item[field.name];
  const wide = isLong(field) ? css.wide : undefined;
  if (editing.open(field)) {
    return (
      <div className={wide}>
        <dt hidden>{field.label}</dt>
        <FieldInput
          field={field}
          item={item}
          editing={editing}
          focus={editing.all ? first : !(field.name in editing.draft.typed)}
        />
      </div>
    );
  }
  const shown = <Value field={field} value={value} links />;
  const edit = i18n.t("Edit {field}", { field: field.label });
  return (
    <div className={wide}>
      <Text component="dt" size="sm" c="dimmed">
        {field.label}
        {written && notes.length === 0 && <Saved everywhere={!waiting(item)?.has(field.id)} />}
        {waits && <Text span size="xs">{` · ${i18n.t("waits to be sent")}`}</Text>}
      </Text>
      <dd className={css.value}>
        {field.kind === "sealed" && value ? (
          <Sealed field={field} item={item} />
        ) : (
          (opens.has(field.kind) || !mayEdit(field)) && shown
        )}
        {mayEdit(field) && (
          <UnstyledButton
            id={editButton(field.name)}
            className={css.edit}
            ml={opens.has(field.kind) && value ? 4 : undefined}
            aria-label={`${edit}${opens.has(field.kind) ? "" : `: ${textOf(field, value)}`}`}
            onClick={() => editing.begin(field)}
          >
            {opens.has(field.kind) || field.kind === "sealed" || !value ? null : shown}
          </UnstyledButton>
        )}
        {notes.map((note) => (
          <OtherValue key={note.id} note={note} field={field} />
        ))}
      </dd>
    </div>
  );
}

function FieldInput({ field, item, editing, focus }: Pick<Props, "field" | "item" | "editing"> & { focus: boolean }) {
  const { draft } = editing;
  const value = item[field.name];
  const before = field.name in draft.typed ? draft.before[field.name] : value;
  const typed = field.name in draft.typed ? (draft.typed[field.name] ?? null) : typedOf(field, value);
  const [rested] = useDebouncedValue(typed, 700); // nobody is told that half an address is none
  const wrong = rested === typed && field.name in draft.typed ? fault(field, typed) : "";
  const onKeyDown = (event: KeyboardEvent) => {
    const list = (event.target as HTMLElement).getAttribute("aria-expanded") === "true";
    if (event.key !== "Escape" || list || event.defaultPrevented) return;
    event.preventDefault();
    editing.end(field);
  };
  return (
    <dd className={css.input} onKeyDown={onKeyDown}>
      <Input
        field={field}
        typed={typed}
        onType={(typed) => draft.type(field, typed, tokenOf(item), value)}
        was={before}
        error={editing.faults[field.name] ?? wrong}
        focus={focus}
      />
      {isOvertaken(field, item, draft) && (
        <Compare
          field={field}
          item={item}
          before={before}
          mine={typed}
          onTake={() => editing.end(field)}
          onKeep={(both) => {
            if (both !== undefined) draft.type(field, both);
            draft.see(field, value);
            editing.forgive(field);
          }}
        />
      )}
    </dd>
  );
}
