import { i18n } from "@lingui/core";
import { Alert, Button, Group, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { queries } from "../../api/hooks";
import { type Note, settle, usePeople } from "../../api/records";
import type { Field } from "../../api/types";
import { useText } from "../../ui/useText";
import css from "./record.module.css";

// OtherValue shows what another edit wanted a field to be, which lost or waits for review.
export function OtherValue({ note, field }: { note: Note; field: Field }) {
  const name = usePeople();
  const choose = useMutation({
    mutationFn: (take: string) => settle(note.id, take),
    onSuccess: () => queries.invalidateQueries({ queryKey: ["list", "attention"] }),
  });
  const what = {
    value: useText(field, note.lost?.value) || i18n.t("empty"),
    who: name(note.lost?.actor ?? note.actor),
    when: new Date(note.lost?.at ?? note.created_at).toLocaleString(i18n.locale, {
      dateStyle: "medium",
      timeStyle: "short",
    }),
  };
  return (
    <Alert
      id={`note-${note.id}`}
      color="orange"
      classNames={{ label: css.title }}
      p="xs"
      mt={4}
      title={note.kind === "parked" ? i18n.t("Waits for review") : i18n.t("In conflict")}
    >
      <Text size="sm">
        {note.kind === "parked"
          ? i18n.t("{who} wants this to be “{value}” ({when}).", what)
          : i18n.t("{who} wrote “{value}” ({when}) at the same time, and it lost.", what)}
      </Text>
      <Group gap="xs" mt={4}>
        {note.takes?.includes("lost") && (
          <Button size="compact-sm" loading={choose.isPending} onClick={() => choose.mutate("lost")}>
            {i18n.t("Take “{value}”", what)}
          </Button>
        )}
        {note.takes?.includes("kept") && (
          <Button size="compact-sm" variant="default" disabled={choose.isPending} onClick={() => choose.mutate("kept")}>
            {i18n.t("Leave it as it is")}
          </Button>
        )}
      </Group>
      {choose.error && (
        <Text size="sm" c="red" role="alert">
          {choose.error.message}
        </Text>
      )}
    </Alert>
  );
}
