import { i18n } from "@lingui/core";
import { Button, Group, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useDecisions, useUndoDecision } from "../../api/reviewDecisions";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { Panel } from "../../ui/Panel";
import { Effects } from "./Effects";
import { decisionLabel } from "./labels";
import { Origin } from "./Values";

// Decisions lists the latest bulk decisions, each with a button that undoes it.
export function Decisions() {
  const { data, error } = useDecisions();
  const undo = useUndoDecision();
  const [limit, setLimit] = useState(1);
  const decisions = data?.items ?? [];
  return (
    <>
      {decisions.length > 0 && (
        <Panel
          title={i18n.t("Recent decisions")}
          actions={
            decisions.length > limit && (
              <Button size="compact-sm" variant="transparent" onClick={() => setLimit(Infinity)}>
                {i18n.t("Show more")}
              </Button>
            )
          }
        >
          <Stack gap="xs">
            {decisions.slice(0, limit).map((decision) => (
              <Group key={decision.id} justify="space-between" gap="xs">
                <div>
                  <Text>
                    {decision.use ? decisionLabel(decision.use) : i18n.t("Dismiss")} ·{" "}
                    {i18n.t("Items closed: {n, number}", { n: decision.items })}
                  </Text>
                  <Origin actor={decision.by} at={decision.at} />
                </div>
                <Button
                  size="xs"
                  variant="default"
                  disabled={undo.isPending}
                  loading={undo.isPending && undo.variables === decision.id}
                  onClick={() => undo.mutate(decision.id)}
                >
                  {i18n.t("Undo")}
                </Button>
              </Group>
            ))}
          </Stack>
        </Panel>
      )}
      <ErrorAlert error={error ?? undo.error} />
      {undo.data && (
        <>
          <Text role="status">{i18n.t("Items reopened: {n, number}", { n: undo.data.done })}</Text>
          <Effects title={i18n.t("Not undone")} items={undo.data.skipped} />
        </>
      )}
    </>
  );
}
