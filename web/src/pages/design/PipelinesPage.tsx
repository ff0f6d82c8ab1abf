import { i18n } from "@lingui/core";
import {
  ActionIcon,
  Alert,
  Button,
  Group,
  NumberInput,
  Paper,
  Select,
  Stack,
  Table,
  TextInput,
  Title,
} from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useState } from "react";
import { queries, useEntity } from "../../api/hooks";
import { useRecords } from "../../api/lists";
import { create, mutate, newID, type Op, tokenOf } from "../../api/records";
import type { Entity, Item } from "../../api/types";

// PipelinesPage shapes the ways that opportunities take.
export function PipelinesPage() {
  const stage = useEntity("stage");
  const pipelines = useRecords({ entity: "pipeline", filter: "", sort: "name", fields: "" });
  const stages = useRecords({ entity: "stage", filter: "", sort: "pipeline,position", fields: "" }, true, 500);
  const [name, setName] = useState("");
  const all = stages.data?.pages.flatMap((p) => p.items) ?? [];
  const add = async () => {
    try {
      await create("pipeline", { name });
      setName("");
      await queries.invalidateQueries({ queryKey: ["list", "pipeline"] });
    } catch (error) {
      notifications.show({ color: "red", message: (error as Error).message, autoClose: false });
    }
  };
  return (
    <Stack maw={1000}>
      <Title order={1}>{i18n.t("Ways of a sale")}</Title>
      {pipelines.error && <Alert color="red">{pipelines.error.message}</Alert>}
      {stage &&
        stages.isSuccess &&
        pipelines.data?.pages
          .flatMap((p) => p.items)
          .map((pipeline) => {
            const own = all.filter((s) => (s.pipeline as { id: string })?.id === pipeline.id);
            return <Pipeline key={pipeline.id + own.map(tokenOf).join()} {...{ pipeline, stage }} stages={own} />;
          })}
      <form
        onSubmit={(e) => {
          e.preventDefault();
          add();
        }}
      >
        <Group align="flex-end">
          <TextInput
            label={i18n.t("Another way, such as Renewals")}
            value={name}
            onChange={(e) => setName(e.currentTarget.value)}
            maxLength={120}
            required
          />
          <Button type="submit">{i18n.t("Add")}</Button>
        </Group>
      </form>
    </Stack>
  );
}

interface Step {
  id: string;
  was?: Item;
  name: string;
  probability: number | string;
  forecast_category: string | null;
  result: string;
}

const stepOf = (item: Item): Step => ({
  id: item.id,
  was: item,
  name: String(item.name),
  probability: Number(item.probability ?? 0),
  forecast_category: (item.forecast_category as string) ?? null,
  result: String(item.result),
});

function Pipeline({ pipeline, stages, stage }: { pipeline: Item; stages: Item[]; stage: Entity }) {
  const [steps, setSteps] = useState(() => stages.map(stepOf));
  const [wrong, setWrong] = useState("");
  const [busy, setBusy] = useState(false);
  const set = (id: string, part: Partial<Step>) => setSteps(steps.map((s) => (s.id === id ? { ...s, ...part } : s)));
  const choices = (name: string) =>
    stage.fields.find((f) => f.name === name)?.options?.map((o) => ({ value: o.value, label: o.label ?? o.value })) ??
    [];
  const up = (i: number) => {
    const next = [...steps];
    const [moved] = next.splice(i, 1);
    if (moved) next.splice(i - 1, 0, moved);
    setSteps(next);
  };
  const save = async () => {
    setBusy(true);
    setWrong("");
    const gone = stages.filter((s) => !steps.some((step) => step.id === s.id));
    const ops: Op[] = [
      ...gone.map((s): Op => ({ op: "delete", entity: "stage", record: s.id, seen: tokenOf(s) })),
      ...steps.map(({ id, was, probability, ...said }, i): Op => {
        const fields = { ...said, probability: String(probability || 0), position: i + 1 };
        return was
          ? { op: "patch", entity: "stage", record: id, seen: tokenOf(was), fields }
          : { op: "create", entity: "stage", record: id, fields: { ...fields, pipeline: pipeline.id } };
      }),
    ];
    try {
      await mutate("pipeline.shape", ops);
      notifications.show({
        color: "green",
        withCloseButton: false,
        message: i18n.t("Saved. Branches have it within a second."),
      });
      await queries.invalidateQueries({ queryKey: ["list", "stage"] });
    } catch (error) {
      setWrong((error as Error).message);
    } finally {
      setBusy(false);
    }
  };
  return (
    <Paper withBorder p="md" component="section" aria-label={String(pipeline.name)}>
      <Title order={2} size="h4" mb="xs">
        {String(pipeline.name)}
      </Title>
      {wrong && (
        <Alert color="red" role="alert">
          {wrong}
        </Alert>
      )}
      <Table.ScrollContainer minWidth={720} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
        <Table aria-label={i18n.t("Steps of {pipeline}", { pipeline: String(pipeline.name) })}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Step")}</Table.Th>
              <Table.Th w={120}>{i18n.t("Chance (%)")}</Table.Th>
              <Table.Th>{i18n.t("In the forecast")}</Table.Th>
              <Table.Th>{i18n.t("Then the sale is")}</Table.Th>
              <Table.Td w={80} />
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {steps.map((s, i) => (
              <Table.Tr key={s.id}>
                <Table.Td>
                  <TextInput
                    size="xs"
                    aria-label={i18n.t("Name of step {n}", { n: i + 1 })}
                    value={s.name}
                    onChange={(e) => set(s.id, { name: e.currentTarget.value })}
                  />
                </Table.Td>
                <Table.Td>
                  <NumberInput
                    size="xs"
                    aria-label={i18n.t("Chance at {step}", { step: s.name })}
                    value={s.probability}
                    onChange={(probability) => set(s.id, { probability })}
                    min={0}
                    max={100}
                  />
                </Table.Td>
                <Table.Td>
                  <Select
                    size="xs"
                    aria-label={i18n.t("Forecast at {step}", { step: s.name })}
                    data={choices("forecast_category")}
                    value={s.forecast_category}
                    onChange={(forecast_category) => set(s.id, { forecast_category })}
                  />
                </Table.Td>
                <Table.Td>
                  <Select
                    size="xs"
                    aria-label={i18n.t("Result at {step}", { step: s.name })}
                    data={choices("result")}
                    value={s.result}
                    onChange={(result) => set(s.id, { result: result ?? "open" })}
                    allowDeselect={false}
                  />
                </Table.Td>
                <Table.Td>
                  <Group gap={0} wrap="nowrap">
                    <ActionIcon
                      variant="subtle"
                      color="gray"
                      disabled={i === 0}
                      aria-label={i18n.t("Move {choice} up", { choice: s.name })}
                      onClick={() => up(i)}
                    >
                      ↑
                    </ActionIcon>
                    <ActionIcon
                      variant="subtle"
                      color="gray"
                      aria-label={i18n.t("Take {choice} out", { choice: s.name })}
                      onClick={() => setSteps(steps.filter((other) => other !== s))}
                    >
                      ✕
                    </ActionIcon>
                  </Group>
                </Table.Td>
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      </Table.ScrollContainer>
      <Group mt="xs">
        <Button
          variant="light"
          size="xs"
          onClick={() =>
            setSteps([...steps, { id: newID(), name: "", probability: 0, forecast_category: null, result: "open" }])
          }
        >
          {i18n.t("Add a step")}
        </Button>
        <Button size="xs" loading={busy} onClick={save}>
          {i18n.t("Save")}
        </Button>
      </Group>
    </Paper>
  );
}
