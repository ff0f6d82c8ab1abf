import { i18n } from "@lingui/core";
import { Button } from "@mantine/core";
import { useDebouncedValue, useDisclosure } from "@mantine/hooks";
import { pendingFieldIds, type RecordReview } from "../../api/records";
import type { Entity, Field, Item } from "../../api/types";
import { fieldsNamed } from "../../ui/labels";
import { Panel } from "../../ui/Panel";
import { type Editing, isEditable } from "./editing";
import { isMessage } from "./events";
import { FieldRow } from "./FieldRow";
import css from "./record.module.css";

interface Props {
  entity: Entity;
  item: Item;
  editing: Editing;
  reviews: RecordReview[];
}

// The page of an email shows the email itself, so these fields appear only while editing.
const messageFields = ["body", "sender", "recipients", "copies", "message_id", "done"];

// Fields renders the field sections of a record page. Empty fields are hidden until the user expands them.
export function Fields({ entity, item, editing, reviews }: Props) {
  const [showEmpty, emptyFields] = useDisclosure();
  const pendingIDs = pendingFieldIds(item);
  const [debouncedPending] = useDebouncedValue(pendingIDs !== undefined, 2_000);
  const slowToSyncFieldIDs = debouncedPending ? pendingIDs : undefined; // mark fields as pending only after 2 seconds
  const lastSaveRejected = reviews.some(
    (review) => !review.field && review.node === editing.lastSave?.node && review.seq === editing.lastSave?.seq,
  );
  const omitted = entity.name === "activity" && isMessage(item) ? messageFields : [];
  const sections = (entity.effective_layout.page ?? []).map((s) => ({
    ...s,
    fields: fieldsNamed(entity, s.fields).filter((f) => !omitted.includes(f.name) || editing.isOpen(f)),
  }));
  const firstEditableField = sections.flatMap((s) => s.fields).find(isEditable);
  const isVisible = (f: Field) =>
    showEmpty || editing.isOpen(f) || reviews.some((review) => review.field === f.name) || (item[f.name] ?? "") !== "";
  const hiddenCount = sections.flatMap((s) => s.fields).filter((f) => !isVisible(f)).length;
  return (
    <Panel title={i18n.t("Details")}>
      {sections.map(
        (section) =>
          section.fields.some(isVisible) && (
            <div key={section.label} className={css.section}>
              <h3>{section.label}</h3>
              <dl className={css.fields}>
                {section.fields.filter(isVisible).map((field) => (
                  <FieldRow
                    key={field.name}
                    field={field}
                    item={item}
                    editing={editing}
                    reviews={reviews.filter((review) => review.field === field.name)}
                    first={field === firstEditableField}
                    justSaved={editing.wasSaved(field) && !lastSaveRejected}
                    pending={slowToSyncFieldIDs?.has(field.id) ?? false}
                  />
                ))}
              </dl>
            </div>
          ),
      )}
      {(hiddenCount > 0 || showEmpty) && (
        <Button
          variant="subtle"
          size="compact-sm"
          mt="xs"
          ms={-8}
          onClick={emptyFields.toggle}
          aria-expanded={showEmpty}
        >
          {showEmpty
            ? i18n.t("Hide empty fields")
            : i18n.t("{n, plural, one {Show # empty field} other {Show # empty fields}}", { n: hiddenCount })}
        </Button>
      )}
    </Panel>
  );
}
