import { i18n } from "@lingui/core";
import { Alert, Button, Group, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { get } from "../../api/client";
import { usePeople } from "../../api/records";
import type { Field, Item } from "../../api/types";
import { fault, sent, type Typed } from "../../ui/entry";
import { textOf } from "../../ui/Value";
import { changeOf, combine } from "./combine";
import css from "./record.module.css";

interface Props {
  field: Field;
  item: Item;
  before: unknown;
  mine: Typed;
  onTake: () => void; // what stands now
  onKeep: (typed?: Typed) => void; // what was typed, or what was made of both
}

// Compare shows a value that somebody else has changed while it was being edited: as it was, as it is now
// and as it was typed, with what differs marked.
export function Compare({ field, item, before, mine, onTake, onKeep }: Props) {
  const theirs = item[field.name];
  const name = usePeople();
  const past = useQuery({
    queryKey: ["item", String(item._entity ?? item.entity), item.id, "history"],
    queryFn: ({ signal }) => get(`${item._entity ?? item.entity}/${item.id}/history`, {}, signal),
  });
  const step = past.data?.items.find((s) => s.field === field.name);
  const who = name(step?.by ?? item.updated_by);
  const when = new Date(step?.at ?? item.updated_at ?? "").toLocaleTimeString(i18n.locale, { timeStyle: "short" });
  const both = combine(field, before, mine, theirs);
  const own =
    field.kind === "link"
      ? ((mine as { title?: string } | null)?.title ?? "")
      : fault(field, mine) || textOf(field, sent(field, mine)); // half an amount or date cannot be written
  const old = textOf(field, before);
  return (
    <Alert
      color="orange"
      classNames={{ label: css.title }}
      p="xs"
      mt={4}
      role="alert"
      title={i18n.t("{who} has changed this meanwhile", { who })}
    >
      <dl className={css.compare}>
        <dt>{i18n.t("Before")}</dt>
        <dd>{old || i18n.t("empty")}</dd>
        <dt>{i18n.t("{who}, {when}", { who, when })}</dt>
        <dd>
          <Marked before={old} after={textOf(field, theirs)} />
        </dd>
        <dt>{i18n.t("You")}</dt>
        <dd>
          <Marked before={old} after={own} />
        </dd>
      </dl>
      <Group gap="xs" mt="xs">
        {both !== undefined && (
          <Button size="compact-sm" onClick={() => onKeep(both)}>
            {i18n.t("Put both together")}
          </Button>
        )}
        <Button size="compact-sm" variant={both === undefined ? "filled" : "default"} onClick={() => onKeep()}>
          {i18n.t("Keep mine")}
        </Button>
        <Button size="compact-sm" variant="default" onClick={onTake}>
          {i18n.t("Take that of {who}", { who })}
        </Button>
      </Group>
      {both !== undefined && (
        <Text size="xs" mt={4}>
          {i18n.t("Together: {value}", { value: textOf(field, both) })}
        </Text>
      )}
    </Alert>
  );
}

function Marked({ before, after }: { before: string; after: string }) {
  if (after === "") return <>{i18n.t("empty")}</>;
  const { from, text } = changeOf(before, after);
  return (
    <>
      {after.slice(0, from)}
      {text && <mark>{text}</mark>}
      {after.slice(from + text.length)}
    </>
  );
}
