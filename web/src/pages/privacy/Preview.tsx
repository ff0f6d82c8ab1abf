import { i18n } from "@lingui/core";
import { Button, Checkbox, Mark, Stack, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useSchema } from "../../api/hooks";
import type { Choice, ErasureMatch, ErasureOutcome } from "../../api/privacy";
import { formatDate, numberLocale } from "../../ui/format";
import { AnchorLink } from "../../ui/links";

// reasonText says why a match is not removed by default.
export const reasonText = (code: NonNullable<ErasureMatch["code"]>) =>
  ({
    shared: i18n.t("Another person or a company may be meant"),
    partial: i18n.t("Only part of a name, number, or address matches"),
    ambiguous: i18n.t("The text may mean something else"),
    unbounded: i18n.t("From an email of the person, but someone else may have added to it"),
    linked: i18n.t("Links to the person, but may not be theirs"),
    file: i18n.t("The content of the file matches"),
    unsearchable: i18n.t("The content of the file could not be searched"),
    excluded: i18n.t("Excluded from the erasure"),
    others_field: i18n.t("Another person or a company has this value as their own"),
    setting: i18n.t("A key or setting, which an administrator must change"),
    retained: i18n.t("Retained by law"),
  })[code];

// A Finding is the matches of one record that are removed, kept or selected together.
type Finding = { key: string; record: ErasureOutcome; matches: ErasureMatch[] };

function findings(records: ErasureOutcome[], include: (m: ErasureMatch) => boolean): Finding[] {
  const byKey = new Map<string, Finding>();
  for (const record of records) {
    for (const match of record.matches?.filter(include) ?? []) {
      const key = match.id ?? `${record.entity}:${record.id}:${match.code}`;
      const finding = byKey.get(key) ?? { key, record, matches: [] };
      finding.matches.push(match);
      byKey.set(key, finding);
    }
  }
  return [...byKey.values()];
}

type PreviewProps = { records: ErasureOutcome[]; choice: Choice; onChange: (choice: Choice) => void };

const refOf = (record: ErasureOutcome) => `${record.entity}:${record.id}`;

const toggled = (ids: string[], id: string) => (ids.includes(id) ? ids.filter((other) => other !== id) : [...ids, id]);

// ErasurePreview shows each change of an erasure. The user can select uncertain matches and exclude records.
export function ErasurePreview({ records, choice, onChange }: PreviewProps) {
  const isExcluded = (record: ErasureOutcome) => choice.exclude.includes(refOf(record));
  // Of the erased records, only the copy of a file has a reason.
  const erasedNote = (record: ErasureOutcome) =>
    isExcluded(record)
      ? i18n.t("Kept, without mentions of the person")
      : record.reason && i18n.t("A copy of one of the person’s files");
  const excludable = (record: ErasureOutcome, label: ReactNode) => (
    <Checkbox
      key={refOf(record)}
      label={label}
      description={record.outcome === "erased" && erasedNote(record)}
      checked={!isExcluded(record)}
      onChange={() =>
        onChange({
          select: choice.select.filter((id) => !record.matches?.some((m) => m.id === id)),
          exclude: toggled(choice.exclude, refOf(record)),
        })
      }
    />
  );
  const withOutcome = (title: string, outcome: ErasureOutcome["outcome"]) => (
    <Section title={title} items={records.filter((record) => record.outcome === outcome)}>
      {(record) =>
        outcome === "erased" && record.part !== "person" ? (
          excludable(record, <RecordLink record={record} />)
        ) : (
          <Text size="sm" key={record.id}>
            <RecordLink record={record} /> {record.until && i18n.t("until {day}", { day: formatDate(record.until) })}
          </Text>
        )
      }
    </Section>
  );
  const show = (finding: Finding) => <FindingText key={finding.key} finding={finding} />;
  return (
    <>
      {withOutcome(i18n.t("Permanently erased"), "erased")}
      {withOutcome(i18n.t("Erased except for name (needed on business documents)"), "named")}
      <Section title={i18n.t("Mentions removed from other records")} items={findings(records, (m) => m.removed)}>
        {(finding) => excludable(finding.record, show(finding))}
      </Section>
      <Section
        title={i18n.t("Uncertain matches: select those that refer to this person")}
        items={findings(records, (m) => !!m.id)}
      >
        {(finding) => (
          <Checkbox
            key={finding.key}
            label={show(finding)}
            disabled={isExcluded(finding.record)}
            checked={choice.select.includes(finding.key)}
            onChange={() => onChange({ ...choice, select: toggled(choice.select, finding.key) })}
          />
        )}
      </Section>
      {withOutcome(i18n.t("Retained by law"), "kept")}
      <Section
        title={i18n.t("Not changed")}
        items={findings(records, (m) => m.code === "others_field" || m.code === "setting")}
        shown={3}
      >
        {show}
      </Section>
    </>
  );
}

function FindingText({ finding: { record, matches } }: { finding: Finding }) {
  const fields = useSchema().data?.entities.find((e) => e.name === record.entity)?.fields;
  const code = matches[0]?.code;
  const place = (m: ErasureMatch) => {
    if (!m.field) return i18n.t("Deletes the whole record");
    const field = fields?.find((f) => f.name === m.field)?.label ?? m.field;
    return m.earlier ? i18n.t("{field} (previous value)", { field }) : field;
  };
  return (
    <Text component="span" display="block" size="sm" style={{ overflowWrap: "anywhere" }}>
      <RecordLink record={record} /> {record.account && `· ${record.account}`} {code && `· ${reasonText(code)}`}
      {matches.map((m) => (
        <Text component="span" display="block" inherit key={JSON.stringify(m)}>
          <Text span inherit c="dimmed">
            {place(m)}
          </Text>{" "}
          {m.before}
          {m.text && <Mark>{m.text}</Mark>}
          {m.after}
        </Text>
      ))}
    </Text>
  );
}

// RecordLink opens a record in a new tab, so that the preview and its selection stay.
export function RecordLink({ record }: { record: { entity: string; id: string; title?: string } }) {
  const entity = useSchema().data?.entities.find((e) => e.name === record.entity);
  const title = record.title && record.title.length > 80 ? `${record.title.slice(0, 80)}…` : record.title;
  const text = [entity?.label ?? record.entity, title].filter(Boolean).join(": ");
  if (!entity) return text;
  return (
    <AnchorLink
      to="/$entity/$id"
      params={{ entity: record.entity, id: record.id }}
      target="_blank"
      inherit
      underline="always"
    >
      {text}
    </AnchorLink>
  );
}

type SectionProps<T> = { title: string; items: T[]; shown?: number; children: (item: T) => ReactNode };

// Section lists the first items under a title, and the others on request.
export function Section<T>({ title, items, shown = 20, children }: SectionProps<T>) {
  const [all, setAll] = useState(false);
  if (items.length === 0) return null;
  return (
    <Stack gap={6} role="group" aria-label={title} align="start">
      <Text fw={600}>
        {title} ({items.length.toLocaleString(numberLocale())})
      </Text>
      {items.slice(0, all ? undefined : shown).map(children)}
      {!all && items.length > shown && (
        <Button size="compact-sm" variant="subtle" onClick={() => setAll(true)}>
          {i18n.t("Show all")}
        </Button>
      )}
    </Stack>
  );
}
