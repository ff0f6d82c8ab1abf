import { i18n } from "@lingui/core";
import { Alert, Anchor, Badge, Button, Card, Checkbox, Group, Paper, SimpleGrid, Stack, Text } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { type Attention, type Op, type Side, type Take, useResolve } from "../../api/attention";
import { useEntity } from "../../api/hooks";
import { usePeople, useSites } from "../../api/records";
import type { Entity, Field } from "../../api/types";
import { fault, sent, type Typed, typedOf } from "../../ui/entry";
import { Input } from "../../ui/Input";
import { useText } from "../../ui/useText";
import { actionOf, blamed, kindOf, sentence } from "./words";

// EditCard shows one item of the attention list with what can be done about it, for those alike too.
export function EditCard({ item, alike }: { item: Attention; alike: Attention[] }) {
  const entity = useEntity(item.entity ?? "");
  const resolve = useResolve();
  const name = usePeople();
  const [all, setAll] = useState(false);
  const wrong = item.kind === "rejected" && entity ? blamed(item, entity) : undefined;
  const given = item.ops?.find((op) => op.record === item.record)?.fields ?? {};
  const [typed, setTyped] = useState<Typed>();
  const value = typed ?? (wrong ? typedOf(wrong, given[wrong.name]) : null);
  const takes = item.takes ?? [];
  const choices = takes.filter((take) => take !== "dismiss" || !takes.includes("kept")); // both leave what stands
  const ids = [item, ...(all ? alike : [])].map((i) => i.id);
  const said = sentence(item, entity, name);
  const take = (take: Take) =>
    resolve.mutate({
      ids,
      take,
      fields: wrong && take === "apply" && typed !== undefined ? { [wrong.name]: sent(wrong, typed) } : undefined,
    });
  return (
    <Card component="article" withBorder data-item={item.id} tabIndex={-1} aria-label={said}>
      <Stack gap="sm">
        <Group justify="space-between" gap="xs">
          <Badge variant="default" tt="none">
            {kindOf(item.kind)}
          </Badge>
          <When at={item.created_at} />
        </Group>
        <Text>{said}</Text>
        {(item.kept || item.lost) && entity && (
          <SimpleGrid cols={{ base: 1, xs: 2 }} spacing="sm">
            <SideOf title={i18n.t("Stands now")} side={item.kept} entity={entity} field={item.field} />
            <SideOf
              title={item.kind === "conflict" ? i18n.t("Was overwritten") : i18n.t("Waits")}
              side={item.lost}
              entity={entity}
              field={item.field}
            />
          </SimpleGrid>
        )}
        {item.kind !== "duplicate" && item.ops?.map((op) => <Entered key={op.record + op.op} op={op} />)}
        {wrong && takes.includes("apply") && (
          <Input field={wrong} typed={value} onType={setTyped} error={typed === undefined ? "" : fault(wrong, typed)} />
        )}
        {resolve.error && (
          <Alert color="red" role="alert">
            {resolve.error.message}
          </Alert>
        )}
        {alike.length > 0 && (
          <Checkbox
            size="sm"
            checked={all}
            onChange={(event) => setAll(event.currentTarget.checked)}
            label={i18n.t(
              "{n, plural, one {Settle # other like this the same way} other {Settle # others like this the same way}}",
              {
                n: alike.length,
              },
            )}
          />
        )}
        <Group gap="xs">
          {choices.map((choice) => (
            <Button
              key={choice}
              size="xs"
              variant={choice === choices[0] && item.kind !== "duplicate" ? "filled" : "default"}
              loading={resolve.isPending && resolve.variables.take === choice}
              disabled={resolve.isPending}
              onClick={() => take(choice)}
            >
              {actionOf(choice, item.kind)}
            </Button>
          ))}
          {item.entity && item.record && item.title && (
            <Anchor component={Link} to={`/${item.entity}/${item.record}`} size="sm" underline="always">
              {i18n.t("Open the record")}
            </Anchor>
          )}
        </Group>
      </Stack>
    </Card>
  );
}

function SideOf(p: { title: string; side?: Side; entity: Entity; field?: string }) {
  const name = usePeople();
  const site = useSites();
  const field = p.entity.fields.find((f) => f.name === p.field);
  const empty = p.side?.value === undefined || p.side.value === null || p.side.value === "";
  return (
    <Paper withBorder p="xs">
      <Text size="sm">{p.title}</Text>
      <Text fw={600} style={{ overflowWrap: "anywhere", whiteSpace: "pre-line" }}>
        {empty || !field ? i18n.t("nothing") : <Value field={field} value={p.side?.value} />}
      </Text>
      {p.side?.actor && (
        <Text size="sm">
          {[name(p.side.actor), site(p.side.node)].filter(Boolean).join(" · ")} {p.side.at && <When at={p.side.at} />}
        </Text>
      )}
    </Paper>
  );
}

const Value = ({ field, value }: { field: Field; value: unknown }) => useText(field, value);

function Entered({ op: { entity, fields = {} } }: { op: Op }) {
  const known = useEntity(entity)?.fields.filter((f) => f.name in fields) ?? [];
  if (known.length === 0) return null;
  return (
    <Paper withBorder p="xs">
      <Text size="sm">{i18n.t("What was entered")}</Text>
      {known.map((f) => (
        <Text key={f.name} style={{ overflowWrap: "anywhere" }}>
          {f.label}: <Value field={f} value={fields[f.name]} />
        </Text>
      ))}
    </Paper>
  );
}

function When({ at }: { at: string }) {
  const text = new Date(at).toLocaleString(i18n.locale, { dateStyle: "medium", timeStyle: "short" });
  return (
    <Text component="time" dateTime={at} size="sm">
      {text}
    </Text>
  );
}
