import { i18n } from "@lingui/core";
import { Button, Paper, Title } from "@mantine/core";
import { useDebouncedValue, useDisclosure } from "@mantine/hooks";
import { type Note, waiting } from "../../api/records";
import type { Entity, Field, Item } from "../../api/types";
import { type Editing, mayEdit } from "./editing";
import { FieldRow } from "./FieldRow";
import css from "./record.module.css";

interface Props {
  entity: Entity;
  item: Item;
  editing: Editing;
  notes: Note[];
}

export const fieldsOf = (entity: Entity, names: string[]): Field[] =>
  names
    .map((name) => entity.fields.find((f) => f.name === name))
    .filter((f) => f !== undefined && !f.retired) as Field[];

// Fields are the sections of a record's page. What is empty stays folded away until it is asked for.
export function Fields({ entity, item, editing, notes }: Props) {
  const [full, more] = useDisclosure();
  const now = waiting(item);
  const [before] = useDebouncedValue(now !== undefined, 2_000);
  const late = before ? now : undefined; // what is on its way for a moment is not worth a word
  const refused = notes.some((n) => !n.field && n.node === editing.done?.node && n.seq === editing.done?.seq);
  const sections = (entity.shown.page ?? []).map((s) => ({ ...s, fields: fieldsOf(entity, s.fields ?? []) }));
  const first = sections.flatMap((s) => s.fields).find(mayEdit);
  const shows = (f: Field) =>
    full || editing.open(f) || notes.some((n) => n.field === f.name) || (item[f.name] ?? "") !== "";
  const hidden = sections.flatMap((s) => s.fields).filter((f) => !shows(f)).length;
  return (
    <>
      {sections.map(
        (section) =>
          section.fields.some(shows) && (
            <Paper key={section.label} component="section" withBorder p="md" aria-label={section.label}>
              <Title order={2} size="h5" mb="xs">
                {section.label}
              </Title>
              <dl className={css.fields}>
                {section.fields.filter(shows).map((field) => (
                  <FieldRow
                    key={field.name}
                    field={field}
                    item={item}
                    editing={editing}
                    notes={notes.filter((n) => n.field === field.name)}
                    first={field === first}
                    written={editing.wrote(field) && !refused}
                    waits={late?.has(field.id) ?? false}
                  />
                ))}
              </dl>
            </Paper>
          ),
      )}
      {(hidden > 0 || full) && (
        <Button variant="subtle" size="compact-sm" onClick={more.toggle} aria-expanded={full}>
          {full
            ? i18n.t("Hide empty fields")
            : i18n.t("{n, plural, one {Show # empty field} other {Show # empty fields}}", { n: hidden })}
        </Button>
      )}
    </>
  );
}
