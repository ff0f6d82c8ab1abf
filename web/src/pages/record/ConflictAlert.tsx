import { i18n } from "@lingui/core";
import { Alert, Button, Group, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { api } from "../../api/client";
import { entityOf, useUserName } from "../../api/records";
import type { Field, Item } from "../../api/types";
import { formatDate } from "../../ui/format";
import { type InputValue, toApiValue, validateInput } from "../../ui/inputValue";
import { textOf } from "../../ui/Value";
import { combine, diffText } from "./combine";
import css from "./record.module.css";

interface Props {
  field: Field;
  item: Item;
  before: unknown;
  enteredValue: InputValue;
  onAcceptCurrent: () => void; // discards the user's input in favor of the other user's value
  onKeep: (typed?: InputValue) => void; // keeps the user's value, or the combined value if given
}

// ConflictAlert shows a value that another user changed while it was being edited. It lists the original,
// current and entered values and highlights the differences.
export function ConflictAlert({ field, item, before, enteredValue, onAcceptCurrent, onKeep }: Props) {
  const currentValue = item[field.name];
  const userName = useUserName();
  const history = useQuery({
    queryKey: ["item", String(entityOf(item)), item.id, "history"],
    queryFn: ({ signal }) =>
      api.get("/{entity}/{id}/history", { path: { entity: entityOf(item), id: item.id }, signal }),
  });
  const lastChange = history.data?.items.find((s) => s.field === field.name);
  const author = userName(lastChange?.by ?? item.updated_by);
  const changedAt = formatDate(lastChange?.at ?? item.updated_at ?? "", { timeStyle: "short" });
  const combinedValue = combine(field, before, enteredValue, currentValue);
  const enteredText =
    field.kind === "link"
      ? ((enteredValue as { title?: string } | null)?.title ?? "")
      : validateInput(field, enteredValue) || textOf(field, toApiValue(field, enteredValue)); // show the validation error instead, because an incomplete amount or date cannot be formatted
  const originalText = textOf(field, before);
  return (
    <Alert
      color="orange"
      classNames={{ label: css.title }}
      p="xs"
      mt={4}
      role="alert"
      title={i18n.t("{who} changed this while you were editing", { who: author })}
    >
      <dl className={css.compare}>
        <dt>{i18n.t("Original value")}</dt>
        <dd>{originalText || i18n.t("empty")}</dd>
        <dt>{i18n.t("{who}, {when}", { who: author, when: changedAt })}</dt>
        <dd>
          <Highlighted before={originalText} after={textOf(field, currentValue)} />
        </dd>
        <dt>{i18n.t("You")}</dt>
        <dd>
          <Highlighted before={originalText} after={enteredText} />
        </dd>
      </dl>
      <Group gap="xs" mt="xs">
        {combinedValue !== undefined && (
          <Button size="compact-sm" onClick={() => onKeep(combinedValue)}>
            {i18n.t("Combine both")}
          </Button>
        )}
        <Button size="compact-sm" variant={combinedValue === undefined ? "filled" : "default"} onClick={() => onKeep()}>
          {i18n.t("Keep mine")}
        </Button>
        <Button size="compact-sm" variant="default" onClick={onAcceptCurrent}>
          {i18n.t("Use value from {who}", { who: author })}
        </Button>
      </Group>
      {combinedValue !== undefined && (
        <Text size="xs" mt={4}>
          {i18n.t("Combined: {value}", { value: textOf(field, combinedValue) })}
        </Text>
      )}
    </Alert>
  );
}

function Highlighted({ before, after }: { before: string; after: string }) {
  if (after === "") return <>{i18n.t("empty")}</>;
  const { from, text } = diffText(before, after);
  return (
    <>
      {after.slice(0, from)}
      {text && <mark>{text}</mark>}
      {after.slice(from + text.length)}
    </>
  );
}
