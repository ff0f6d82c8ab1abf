import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Group, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useStatus } from "../../api/hooks";
import { type Note, usePeople, waiting } from "../../api/records";
import type { Item } from "../../api/types";
import type { Editing } from "./editing";

// Standing says how far the last edit has come.
export function Standing({ item, editing, notes }: { item: Item; editing: Editing; notes: Note[] }) {
  const waits = waiting(item) !== undefined;
  const [before] = useDebouncedValue(waits, 3_000);
  const away = useStatus().data?.connected === false || before;
  const name = usePeople();
  const { done } = editing;
  const contested = notes.filter((n) => n.field);
  const against = done && notes.find((n) => n.node === done.node && n.seq === done.seq);
  return (
    <Group gap="xs" mih={28}>
      <Text size="sm" role="status" fw={done ? 600 : undefined} c={done ? undefined : "dimmed"}>
        {standing(item, editing, against, away, name)}
      </Text>
      {contested[0] && (
        <Anchor href={`#note-${contested[0].id}`} size="sm" fw={600} underline="always">
          {i18n.t("{n, plural, one {# value needs a decision} other {# values need a decision}}", {
            n: contested.length,
          })}
        </Anchor>
      )}
      {editing.bringBack && (
        <Button size="compact-sm" variant="subtle" onClick={editing.bringBack}>
          {i18n.t("Bring back what you discarded")}
        </Button>
      )}
      {done && (
        <Button size="compact-sm" variant="light" onClick={editing.takeBack}>
          {i18n.t("Undo")}
        </Button>
      )}
      {editing.refusal && (
        <Alert color="red" p="xs" w="100%" title={i18n.t("This could not be undone")}>
          {editing.refusal}
        </Alert>
      )}
    </Group>
  );
}

function standing(
  item: Item,
  editing: Editing,
  against: Note | undefined,
  away: boolean,
  name: (who?: string) => string,
): string {
  if (editing.saving) return i18n.t("Saving…");
  if (waiting(item)) {
    return away
      ? i18n.t("Saved here. It waits for the line to head office, and is sent by itself.")
      : i18n.t("Saved here, on its way everywhere…");
  }
  if (against) return i18n.t("Saved here, but not everywhere");
  if (editing.done) return i18n.t("Saved everywhere");
  return i18n.t("Changed by {who}, {when}", {
    who: name(item.updated_by),
    when: new Date(item.updated_at ?? "").toLocaleString(i18n.locale, { dateStyle: "medium", timeStyle: "short" }),
  });
}
