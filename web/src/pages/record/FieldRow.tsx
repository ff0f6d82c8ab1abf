import { i18n } from "@lingui/core";
import { Text, UnstyledButton } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import type { KeyboardEvent } from "react";
import { etagOf, pendingFieldIds, type RecordReview } from "../../api/records";
import type { Field, Item } from "../../api/types";
import { FieldValue } from "../../ui/FieldValue";
import { Icon } from "../../ui/Icon";
import { Input, useInputLoaded } from "../../ui/Input";
import { isMultiline, toInputValue, validateInput } from "../../ui/inputValue";
import { SyncIndicator } from "../../ui/SyncIndicator";
import { inGroup } from "../../ui/stages";
import { useShownText, Value } from "../../ui/Value";
import { ConflictAlert } from "./ConflictAlert";
import { EncryptedValue } from "./EncryptedValue";
import { type Editing, editButtonID, hasConflict, isEditable } from "./editing";
import { FieldReviewAlert } from "./FieldReviewAlert";
import css from "./record.module.css";

interface Props {
  field: Field;
  item: Item;
  editing: Editing;
  reviews: RecordReview[];
  justSaved: boolean; // changed by the last edit on this page
  pending: boolean; // not yet committed by the masters
  first: boolean; // the first editable field, which is focused when the user edits all fields
}

const hyperlinkKinds = new Set<Field["kind"]>(["email", "phone", "url", "link"]);

export function FieldRow({ field, item, editing, reviews, justSaved, pending, first }: Props) {
  const value = item[field.name];
  const text = useShownText(field, value);
  const inputLoaded = useInputLoaded(field);
  const widthClass = isMultiline(field) || reviews.length > 0 ? css.wide : undefined;
  if (editing.isOpen(field)) {
    return (
      <div className={`${css.open} ${widthClass ?? ""}`}>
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
  const isTag = field.kind === "choice" || field.kind === "choices";
  const content = isTag ? <FieldValue field={field} item={item} /> : <Value field={field} value={value} links />;
  const editLabel = i18n.t("Edit {field}", { field: field.label });
  return (
    <div className={widthClass}>
      <Text component="dt" size="sm" c="dimmed">
        {field.label}
        {justSaved && reviews.length === 0 && <SyncIndicator synced={!pendingFieldIds(item)?.has(field.id)} />}
        {pending && <Text span size="xs">{` · ${i18n.t("pending sync")}`}</Text>}
      </Text>
      <dd className={css.value}>
        {field.kind === "encrypted" && value ? (
          <EncryptedValue field={field} item={item} />
        ) : (
          (hyperlinkKinds.has(field.kind) || !isEditable(field)) && content
        )}
        {isEditable(field) && (
          <UnstyledButton
            id={editButtonID(field.name)}
            className={css.edit}
            aria-label={`${editLabel}${hyperlinkKinds.has(field.kind) ? "" : `: ${text}`}`}
            disabled={!inputLoaded}
            onClick={() => editing.begin(field)}
          >
            {hyperlinkKinds.has(field.kind) || field.kind === "encrypted" || (value ?? "") === "" ? null : content}
            <Icon name="edit" size={12} />
          </UnstyledButton>
        )}
        {reviews.map((review) => (
          <FieldReviewAlert key={review.id} review={review} field={field} />
        ))}
      </dd>
    </div>
  );
}

function FieldInput({ field, item, editing, focus }: Pick<Props, "field" | "item" | "editing"> & { focus: boolean }) {
  const { draft } = editing;
  const value = item[field.name];
  const originalValue = field.name in draft.typed ? draft.before[field.name] : value;
  const typed = field.name in draft.typed ? (draft.typed[field.name] ?? null) : toInputValue(field, value);
  const [debounced] = useDebouncedValue(typed, 700); // validate only after typing pauses
  const error = debounced === typed && field.name in draft.typed ? validateInput(field, typed) : "";
  const onKeyDown = (event: KeyboardEvent) => {
    const dropdownOpen = (event.target as HTMLElement).getAttribute("aria-expanded") === "true";
    if (event.key !== "Escape" || dropdownOpen || event.defaultPrevented) return;
    event.preventDefault();
    editing.end(field);
  };
  return (
    <dd className={css.input} onKeyDown={onKeyDown}>
      <Input
        field={inGroup(field, { ...item, ...draft.typed })}
        value={typed}
        onChange={(typed) => draft.type(field, typed, etagOf(item), value)}
        previousValue={originalValue}
        error={editing.errors[field.name] ?? error}
        focus={focus}
      />
      {hasConflict(field, item, draft) && (
        <ConflictAlert
          field={field}
          item={item}
          before={originalValue}
          enteredValue={typed}
          onAcceptCurrent={() => editing.end(field)}
          onKeep={(combinedValue) => {
            if (combinedValue !== undefined) draft.type(field, combinedValue);
            draft.acknowledge(field, value);
            editing.clearError(field);
          }}
        />
      )}
    </dd>
  );
}
