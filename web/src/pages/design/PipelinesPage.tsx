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
import { queryClient, useEntity } from "../../api/hooks";
import { useRecords } from "../../api/lists";
import { createRecord, etagOf, mutate, newID, type Op } from "../../api/records";
import type { Entity, Item } from "../../api/types";
import { RecordDependents } from "../../ui/Dependents";
import { Icon } from "../../ui/Icon";

// PipelinesPage edits opportunity pipelines and their stages.
export function PipelinesPage() {
  const stage = useEntity("stage");
  const pipelines = useRecords({ entity: "pipeline", filter: "", sort: "name", fields: "" });
  const stages = useRecords({ entity: "stage", filter: "", sort: "pipeline,position", fields: "" }, true, 500);
  const [name, setName] = useState("");
  const allStages = stages.data?.pages.flatMap((p) => p.items) ?? [];
  const addPipeline = async () => {
    try {
      await createRecord("pipeline", { name });
      setName("");
      await queryClient.invalidateQueries({ queryKey: ["list", "pipeline"] });
    } catch (error) {
      notifications.show({ color: "red", message: (error as Error).message, autoClose: false });
    }
  };
  return (
    <Stack maw={1000}>
      <Title order={1}>{i18n.t("Pipelines")}</Title>
      {pipelines.error && <Alert color="red">{pipelines.error.message}</Alert>}
      {stage &&
        stages.isSuccess &&
        pipelines.data?.pages
          .flatMap((p) => p.items)
          .map((pipeline) => {
            const pipelineStages = allStages.filter((s) => (s.pipeline as { id: string })?.id === pipeline.id);
            return (
              <PipelineEditor
                key={pipeline.id + pipelineStages.map(etagOf).join()}
                {...{ pipeline, stage }}
                stages={pipelineStages}
              />
            );
          })}
      <form
        onSubmit={(e) => {
          e.preventDefault();
          addPipeline();
        }}
      >
        <Group align="flex-end">
          <TextInput
            label={i18n.t("New pipeline name")}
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

interface StageDraft {
  id: string;
  original?: Item;
  name: string;
  probability: number | string;
  forecast_category: string | null;
  result: string;
}

const toDraft = (item: Item): StageDraft => ({
  id: item.id,
  original: item,
  name: String(item.name),
  probability: Number(item.probability ?? 0),
  forecast_category: (item.forecast_category as string) ?? null,
  result: String(item.result),
});

function PipelineEditor({ pipeline, stages, stage }: { pipeline: Item; stages: Item[]; stage: Entity }) {
  const [drafts, setDrafts] = useState(() => stages.map(toDraft));
  const [saveError, setSaveError] = useState("");
  const [busy, setBusy] = useState(false);
  const updateStage = (id: string, patch: Partial<StageDraft>) =>
    setDrafts(drafts.map((s) => (s.id === id ? { ...s, ...patch } : s)));
  const optionsOfField = (name: string) =>
    stage.fields.find((f) => f.name === name)?.options?.map((o) => ({ value: o.value, label: o.label ?? o.value })) ??
    [];
  const moveUp = (i: number) => {
    const next = [...drafts];
    const [moved] = next.splice(i, 1);
    if (moved) next.splice(i - 1, 0, moved);
    setDrafts(next);
  };
  const removed = stages.filter((s) => !drafts.some((draft) => draft.id === s.id));
  const save = async () => {
    setBusy(true);
    setSaveError("");
    const ops: Op[] = [
      ...removed.map((s): Op => ({ op: "delete", entity: "stage", record: s.id, etag: etagOf(s) })),
      ...drafts.map(({ id, original, probability, ...values }, i): Op => {
        const fields = { ...values, probability: String(probability || 0), position: i + 1 };
        return original
          ? { op: "patch", entity: "stage", record: id, etag: etagOf(original), fields }
          : { op: "create", entity: "stage", record: id, fields: { ...fields, pipeline: pipeline.id } };
      }),
    ];
    try {
      await mutate("pipeline.shape", ops);
      notifications.show({
        color: "green",
        withCloseButton: false,
        message: i18n.t("Saved. Changes sync to branches within a second."),
      });
      await queryClient.invalidateQueries({ queryKey: ["list", "stage"] });
    } catch (error) {
      setSaveError((error as Error).message);
    } finally {
      setBusy(false);
    }
  };
  return (
    <Paper withBorder p="md" component="section" aria-label={String(pipeline.name)}>
      <Title order={2} size="h4" mb="xs">
        {String(pipeline.name)}
      </Title>
      {saveError && (
        <Alert color="red" role="alert">
          {saveError}
        </Alert>
      )}
      <Table.ScrollContainer minWidth={720} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
        <Table aria-label={i18n.t("Stages of {pipeline}", { pipeline: String(pipeline.name) })}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Stage")}</Table.Th>
              <Table.Th w={120}>{i18n.t("Probability (%)")}</Table.Th>
              <Table.Th>{i18n.t("Forecast category")}</Table.Th>
              <Table.Th>{i18n.t("Outcome")}</Table.Th>
              <Table.Td w={80} />
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {drafts.map((s, i) => (
              <Table.Tr key={s.id}>
                <Table.Td>
                  <TextInput
                    size="xs"
                    aria-label={i18n.t("Name of stage {n}", { n: i + 1 })}
                    value={s.name}
                    onChange={(e) => updateStage(s.id, { name: e.currentTarget.value })}
                  />
                </Table.Td>
                <Table.Td>
                  <NumberInput
                    size="xs"
                    aria-label={i18n.t("Probability for {step}", { step: s.name })}
                    value={s.probability}
                    onChange={(probability) => updateStage(s.id, { probability })}
                    min={0}
                    max={100}
                  />
                </Table.Td>
                <Table.Td>
                  <Select
                    size="xs"
                    aria-label={i18n.t("Forecast category for {step}", { step: s.name })}
                    data={optionsOfField("forecast_category")}
                    value={s.forecast_category}
                    onChange={(forecast_category) => updateStage(s.id, { forecast_category })}
                  />
                </Table.Td>
                <Table.Td>
                  <Select
                    size="xs"
                    aria-label={i18n.t("Outcome for {step}", { step: s.name })}
                    data={optionsOfField("result")}
                    value={s.result}
                    onChange={(result) => updateStage(s.id, { result: result ?? "open" })}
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
                      onClick={() => moveUp(i)}
                    >
                      <Icon name="up" size={14} />
                    </ActionIcon>
                    <ActionIcon
                      variant="subtle"
                      color="gray"
                      aria-label={i18n.t("Remove {choice}", { choice: s.name })}
                      onClick={() => setDrafts(drafts.filter((other) => other !== s))}
                    >
                      <Icon name="close" size={14} />
                    </ActionIcon>
                  </Group>
                </Table.Td>
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      </Table.ScrollContainer>
      {removed.map((s) => (
        <RecordDependents key={s.id} entity="stage" record={s.id} name={String(s.name)} />
      ))}
      <Group mt="xs">
        <Button
          variant="light"
          size="xs"
          onClick={() =>
            setDrafts([...drafts, { id: newID(), name: "", probability: 0, forecast_category: null, result: "open" }])
          }
        >
          {i18n.t("Add stage")}
        </Button>
        <Button size="xs" loading={busy} onClick={save}>
          {i18n.t("Save")}
        </Button>
      </Group>
    </Paper>
  );
}
