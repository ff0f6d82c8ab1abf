import { i18n } from "@lingui/core";
import { ActionIcon, Button, Group, NativeSelect, Paper, Select, Stack, Table, Text, TextInput } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { queryClient, useEntity } from "../../api/hooks";
import { useRecords } from "../../api/lists";
import { createRecord } from "../../api/records";
import type { Entity, Item } from "../../api/types";
import { RecordDependents } from "../../ui/Dependents";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { HeadOfficeNotice } from "../../ui/HeadOffice";
import { Icon } from "../../ui/Icon";
import { settingName } from "../../ui/labels";
import { PageHeader } from "../../ui/Panel";
import { mayFollow } from "../../ui/stages";
import { useUnsavedWarning } from "../../ui/unsavedChanges";
import {
  defaultCategories,
  hasDeals,
  losesName,
  moveAndDelete,
  newStage,
  type StageDraft,
  savePipeline,
  starterStages,
  toDraft,
} from "./pipelines";

const refresh = () =>
  Promise.all([["list"], ["schema"]].map((queryKey) => queryClient.invalidateQueries({ queryKey })));

// PipelinesPage edits opportunity pipelines and their stages.
export function PipelinesPage() {
  const stage = useEntity("stage");
  const pipelines = useRecords({ entity: "pipeline", filter: "", sort: "created_at", fields: "" }, true, 500);
  const stages = useRecords({ entity: "stage", filter: "", sort: "pipeline,position", fields: "" }, true, 500);
  const [name, setName] = useState("");
  const allPipelines = pipelines.data?.pages.flatMap((p) => p.items) ?? [];
  const allStages = stages.data?.pages.flatMap((p) => p.items) ?? [];
  const add = useMutation({
    mutationFn: () => createRecord("pipeline", { name }),
    onSuccess: () => setName(""),
    onSettled: refresh,
  });
  return (
    <Stack maw={1000}>
      <PageHeader title={i18n.t("Pipelines")} />
      <HeadOfficeNotice reason="" />
      <ErrorAlert error={pipelines.error ?? stages.error} />
      {stage &&
        stages.isSuccess &&
        allPipelines.map((pipeline) => (
          <PipelineEditor
            key={pipeline.id}
            {...{ pipeline, stage }}
            stages={allStages.filter((s) => (s.pipeline as { id: string })?.id === pipeline.id)}
            others={allPipelines.filter((p) => p !== pipeline)}
          />
        ))}
      <form
        onSubmit={(e) => {
          e.preventDefault();
          add.mutate();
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
          <Button type="submit" loading={add.isPending}>
            {i18n.t("Add")}
          </Button>
        </Group>
      </form>
      <ErrorAlert error={add.error} />
    </Stack>
  );
}

interface RemovalProps {
  item: Item; // a stage or pipeline
  candidates: (Item | StageDraft)[];
  target?: string | null;
  onTarget: (id: string | null) => void;
}

// Removal shows what uses a stage or pipeline, and asks where to move its opportunities. It asks even if a stage
// is empty, because an offline branch may have used it.
function Removal({ item, candidates, target, onTarget }: RemovalProps) {
  const name = settingName(item.name);
  const used = useQuery({
    queryKey: ["hasDeals", item.id], // not a list, because those reload after the item is deleted
    queryFn: () => hasDeals(item),
    gcTime: 0,
  });
  return (
    <>
      <RecordDependents entity={String(item.entity)} record={item.id} name={name} />
      {(used.data || item.entity === "stage") && (
        <NativeSelect
          mt="xs"
          maw={400}
          required
          label={i18n.t("Move the opportunities in {name} to", { name })}
          description={
            used.data === false && i18n.t("The stage is empty here, but an offline branch may still use it.")
          }
          data={[{ value: "", label: "" }, ...candidates.map((c) => ({ value: c.id, label: settingName(c.name) }))]}
          value={target ?? ""}
          onChange={(e) => onTarget(e.currentTarget.value)}
        />
      )}
    </>
  );
}

function PipelineEditor({
  pipeline,
  others,
  stages,
  stage,
}: {
  pipeline: Item;
  others: Item[];
  stages: Item[];
  stage: Entity;
}) {
  const [edited, setDrafts] = useState<StageDraft[]>();
  const [editedName, setName] = useState<string>();
  const [targets, setTargets] = useState<Record<string, string | null>>({});
  const [deleting, setDeleting] = useState(false);
  const [starters] = useState(starterStages);
  const drafts = edited ?? (stages.length > 0 ? stages.map(toDraft) : starters);
  const name = editedName ?? settingName(pipeline.name);
  useUnsavedWarning(edited !== undefined || name !== settingName(pipeline.name));
  const removal = (item: Item, candidates: RemovalProps["candidates"]) => (
    <Removal
      key={item.id}
      {...{ item, candidates }}
      target={targets[item.id]}
      onTarget={(id) => setTargets({ ...targets, [item.id]: id })}
    />
  );
  const addStage = () => {
    const lastOpen = drafts.findLastIndex((s) => s.result === "open");
    // Otherwise a deal that advances to the new stage would drop out of the forecast.
    const { probability, forecast_category } = drafts[lastOpen] ?? newStage();
    setDrafts(drafts.toSpliced(lastOpen + 1, 0, { ...newStage(), probability, forecast_category }));
  };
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
  const save = useMutation({
    mutationFn: async () => {
      if (!drafts.some((s) => s.result === "open"))
        throw new Error(i18n.t("A pipeline needs at least one open stage."));
      await savePipeline(pipeline, name, stages, drafts, targets).finally(refresh);
    },
    onSuccess: () => {
      setDrafts(undefined);
      setName(undefined);
      notifications.show({
        color: "green",
        withCloseButton: false,
        message: i18n.t("Saved. Changes sync to branches within a second."),
      });
    },
  });
  return (
    <Paper withBorder p="md" component="section" aria-label={settingName(pipeline.name)}>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          save.mutate();
        }}
      >
        <TextInput
          label={i18n.t("Pipeline")}
          value={name}
          onChange={(e) => setName(e.currentTarget.value)}
          maw={400}
          mb="xs"
          maxLength={120}
          required
        />
        <Table.ScrollContainer minWidth={720} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
          <Table aria-label={i18n.t("Stages of {pipeline}", { pipeline: settingName(pipeline.name) })}>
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
                      required
                      maxLength={120}
                      autoFocus={s.name === ""}
                      onChange={(e) => updateStage(s.id, { name: e.currentTarget.value })}
                    />
                  </Table.Td>
                  <Table.Td>
                    <TextInput
                      size="xs"
                      aria-label={i18n.t("Probability for {step}", { step: s.name })}
                      value={s.probability}
                      onChange={(e) => updateStage(s.id, { probability: e.currentTarget.value })}
                      inputMode="decimal"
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
                      onChange={(result) =>
                        updateStage(s.id, {
                          result: result ?? "open",
                          forecast_category: defaultCategories[result ?? "open"],
                          probability: result === "won" ? 100 : 0,
                        })
                      }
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
        {removed.map((s) =>
          removal(
            s,
            drafts.filter((d) => mayFollow(String(s.result), d.result)),
          ),
        )}
        {stages
          .filter((s) => !removed.includes(s) && losesName(s, stages, drafts))
          .map((s) => (
            <div key={s.id}>
              <Text size="sm" mt="xs" role="status">
                {i18n.t(
                  "Another stage takes a name of {name}. Filters, rules and workflows with that name will refer to the other stage.",
                  { name: String(s.name) },
                )}
              </Text>
              <RecordDependents entity="stage" record={s.id} name={String(s.name)} />
            </div>
          ))}
        <ErrorAlert error={save.error} />
        <Group mt="xs">
          <Button variant="light" size="xs" onClick={addStage}>
            {i18n.t("Add stage")}
          </Button>
          <Button size="xs" type="submit" loading={save.isPending}>
            {i18n.t("Save")}
          </Button>
          {others.length > 0 && (
            <Button size="xs" variant="default" ms="auto" onClick={() => setDeleting(true)}>
              {i18n.t("Delete")}
            </Button>
          )}
        </Group>
      </form>
      {deleting && (
        <ActionDialog
          title={i18n.t("Delete {name}", { name: String(pipeline.name) })}
          label={i18n.t("Delete")}
          action={() => moveAndDelete(pipeline, targets[pipeline.id]).finally(refresh)}
          onClose={() => setDeleting(false)}
        >
          {removal(pipeline, others)}
        </ActionDialog>
      )}
    </Paper>
  );
}
