import { i18n } from "@lingui/core";
import { Button, Grid, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { serverText } from "../../api/errorText";
import { useEntity } from "../../api/hooks";
import type { Effect } from "../../api/reviewDecisions";
import { Panel } from "../../ui/Panel";
import { siteLabel, withoutIds } from "./labels";
import { HeldOps, ValueText } from "./Values";

// Effects lists what a bulk decision does to some of its items. total may exceed the number of items.
export function Effects({ title, items, total = items.length }: { title: string; items: Effect[]; total?: number }) {
  const [limit, setLimit] = useState(4);
  if (total === 0) return null;
  return (
    <Panel title={title} note={i18n.number(total)}>
      <Stack gap="sm">
        {items.slice(0, limit).map((effect) => (
          <EffectRow key={effect.item} effect={effect} />
        ))}
        {items.length > limit ? (
          <Button size="xs" variant="transparent" onClick={() => setLimit(items.length)}>
            {i18n.t("Show more")}
          </Button>
        ) : (
          total > items.length && <Text size="sm">{i18n.t("Use a filter to see the other items.")}</Text>
        )}
      </Stack>
    </Panel>
  );
}

function EffectRow({ effect }: { effect: Effect }) {
  const entity = useEntity(effect.entity ?? "");
  const field = entity?.fields.find((f) => f.name === effect.field);
  const value = (v: Effect["from"], caption: string) =>
    field &&
    v && (
      <div>
        <Text lineClamp={4}>
          <ValueText field={field} value={v.value} />
        </Text>
        <Text size="sm" c="dimmed">
          {caption} {v.site && `· ${siteLabel(v.site)}`}
        </Text>
      </div>
    );
  return (
    <Grid style={{ overflowWrap: "anywhere" }} gap={4}>
      <Grid.Col span={{ base: 12, xs: 4 }}>
        <Text fw={600}>{effect.record ? effect.title : withoutIds(serverText(effect.title ?? ""))}</Text>
        <Text size="sm" c="dimmed">
          {[entity?.label, field?.label].filter(Boolean).join(" · ")}
        </Text>
      </Grid.Col>
      <Grid.Col span={{ base: 6, xs: 4 }}>
        {effect.deleted ? <Text>{i18n.t("Deleted")}</Text> : value(effect.from, i18n.t("Current value"))}
      </Grid.Col>
      <Grid.Col span={{ base: 6, xs: 4 }}>
        {effect.reason ? (
          <Text size="sm">{withoutIds(serverText(effect.reason))}</Text>
        ) : (
          <Stack gap={4}>{effect.ops ? <HeldOps ops={effect.ops} /> : value(effect.to, i18n.t("New value"))}</Stack>
        )}
      </Grid.Col>
    </Grid>
  );
}
