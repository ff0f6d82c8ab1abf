import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack, Text, Textarea, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useNavigate, useParams, useSearch } from "@tanstack/react-router";
import { Suspense, useState } from "react";
import { Problem } from "../../api/client";
import { useEntity, useSchema } from "../../api/hooks";
import { refreshPolled } from "../../api/queue";
import { useUserName } from "../../api/records";
import { type Definition, saveWorkflow, useTemplates, useWorkflows, type Workflow } from "../../api/workflows";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { useIsMaster } from "../../ui/HeadOffice";
import { lazy } from "../../ui/lazy";
import { AnchorLink } from "../../ui/links";
import { PageHeader, RowsSkeleton, Tab, TabBar } from "../../ui/Panel";
import { confirmDiscard, useUnsavedWarning } from "../../ui/unsavedChanges";
import { MasterOnly } from "../jobs/MasterOnly";
import { EnabledSwitch } from "./EnabledSwitch";
import { Flow } from "./Flow";
import { FlowEditor } from "./FlowEditor";
import { cardOf, nameFor } from "./steps";
import { localizeTemplate, newWorkflow } from "./templates";

const DryRun = lazy(() => import("./DryRun").then((m) => ({ default: m.DryRun })));
const Runs = lazy(() => import("./Runs").then((m) => ({ default: m.Runs })));
const Versions = lazy(() => import("./Versions").then((m) => ({ default: m.Versions })));

// WorkflowPage edits a workflow at a master, and shows it at a branch.
export function WorkflowPage() {
  const { name } = useParams({ from: "/administration/admin/workflows/$name" });
  const isMaster = useIsMaster();
  const schema = useSchema().data;
  const workflows = useWorkflows();
  const saved = workflows.data?.find((w) => w.definition.name === name);
  const entity = useEntity(saved?.definition.entity ?? "");
  const content = () => {
    if (isMaster === undefined || !schema || workflows.isPending) return <RowsSkeleton />;
    if (isMaster && name === newWorkflow) return <NewWorkflow />;
    if (isMaster && saved) return <Editor key={name} saved={saved} initial={saved.definition} />;
    return (
      <>
        <PageHeader title={saved?.definition.label ?? saved?.definition.name ?? i18n.t("Workflow")} />
        <MasterOnly>
          <ErrorAlert error={workflows.error ?? i18n.t("This item does not exist or was deleted.")} />
        </MasterOnly>
        {saved && entity && <Flow entity={entity} definition={saved.definition} />}
      </>
    );
  };
  return (
    <Stack gap="sm">
      <AnchorLink
        to="/admin/workflows"
        activeOptions={{ exact: true }}
        size="xs"
        c="dimmed"
        lh="1.5rem"
        me="auto"
        mb={-10}
      >
        {i18n.t("Workflows")}
      </AnchorLink>
      {content()}
    </Stack>
  );
}

const blank: Definition = { name: "", entity: "lead", trigger: { type: "created" }, steps: [] };

function NewWorkflow() {
  const search = useSearch({ from: "/administration/admin/workflows/$name" });
  const templates = useTemplates();
  if (!templates.data) return templates.error ? <ErrorAlert error={templates.error} /> : <RowsSkeleton />;
  const template = templates.data.find((t) => t.name === search.template);
  return <Editor key={search.template} initial={template ? localizeTemplate(template) : blank} />;
}

function Editor({ saved, initial }: { saved?: Workflow; initial: Definition }) {
  const version = saved?.version ?? 0;
  const [draft, setDraft] = useState<{ definition: Definition; baseVersion: number }>();
  const { definition, baseVersion } = draft ?? { definition: initial, baseVersion: version };
  const [tab, setTab] = useState("editor");
  const [isTesting, setTesting] = useState(false);
  const [error, setError] = useState<Error | null>(null);
  const problem = error instanceof Problem ? error : undefined;
  const entity = useEntity(definition.entity);
  const userName = useUserName();
  const navigate = useNavigate();
  useUnsavedWarning(Boolean(draft));

  const edit = (next?: Definition) => {
    setDraft(next && { definition: next, baseVersion });
    setError(null);
    setTab("editor");
  };
  const change = (part: Partial<Definition>) => edit({ ...definition, ...part });
  const save = useMutation({
    mutationFn: async (enabled?: boolean) => {
      await saveWorkflow({ definition, base_version: baseVersion, enabled });
      await refreshPolled();
      if (saved) edit(undefined);
      else
        await navigate({
          to: "/admin/workflows/$name",
          params: { name: definition.name },
          replace: true,
          ignoreBlocker: true,
        });
    },
    onError: (failure) => {
      setError(failure);
      setTab("editor");
    },
  });
  const tabs = { editor: i18n.t("Editor"), runs: i18n.t("Runs"), versions: i18n.t("Versions") };
  return (
    <>
      <PageHeader
        title={saved ? (initial.label ?? initial.name) : i18n.t("New workflow")}
        note={draft ? i18n.t("Unsaved changes") : saved && i18n.t("Version {n}", { n: version })}
        actions={
          <>
            {saved && <EnabledSwitch workflow={saved} />}
            <Button variant="default" onClick={() => setTesting(true)}>
              {i18n.t("Dry run")}
            </Button>
            {saved && draft && (
              <Button variant="default" onClick={() => confirmDiscard() && edit(undefined)}>
                {i18n.t("Discard")}
              </Button>
            )}
            {!saved && (
              <Button variant="default" disabled={save.isPending} onClick={() => save.mutate(false)}>
                {i18n.t("Save as disabled")}
              </Button>
            )}
            <Button disabled={saved && !draft} loading={save.isPending} onClick={() => save.mutate(undefined)}>
              {saved ? i18n.t("Save") : i18n.t("Save and enable")}
            </Button>
          </>
        }
      />
      <MasterOnly />
      {saved?.disabled && (
        <Text size="sm" c="var(--app-warning)">
          {i18n.t("Disabled: {reason}", { reason: saved.disabled })}
        </Text>
      )}
      {baseVersion !== version && !save.isPending && (
        <Alert color="orange">
          <Group justify="space-between">
            {i18n.t("{who} saved version {n} while you were editing. Review it under Versions.", {
              who: userName(saved?.saved_by),
              n: version,
            })}
            <Button size="xs" variant="default" onClick={() => setDraft({ definition, baseVersion: version })}>
              {i18n.t("Keep my changes")}
            </Button>
          </Group>
        </Alert>
      )}
      {!cardOf(problem?.item ?? "") && (saved || problem?.item !== "name") && <ErrorAlert error={error} />}
      {saved && (
        <TabBar label={i18n.t("Workflow")}>
          {Object.entries(tabs).map(([value, label]) => (
            <Tab key={value} active={tab === value} onClick={() => setTab(value)}>
              {label}
            </Tab>
          ))}
        </TabBar>
      )}
      {tab === "editor" && (
        <Stack gap="sm" inert={save.isPending}>
          <Names definition={definition} isNew={!saved} problem={problem} onChange={change} />
          {entity ? (
            <FlowEditor
              entity={entity}
              definition={definition}
              problem={save.isPending ? undefined : problem}
              onChange={change}
            />
          ) : (
            <ErrorAlert error={i18n.t("There is no object named {name}.", { name: definition.entity })} />
          )}
        </Stack>
      )}
      <Suspense>
        {tab === "runs" && <Runs name={initial.name} />}
        {tab === "versions" && saved && (
          <Versions workflow={saved} onLoad={(old) => (!draft || confirmDiscard()) && edit(old)} />
        )}
        {isTesting && entity && (
          <DryRun
            entity={entity}
            definition={definition}
            onClose={(failure) => {
              setTesting(false);
              if (failure) setTab("editor");
              setError(failure);
            }}
          />
        )}
      </Suspense>
    </>
  );
}

interface NamesProps {
  definition: Definition;
  isNew: boolean;
  problem?: Problem;
  onChange: (change: Partial<Definition>) => void;
}

function Names({ definition: { name, label = "", description = "" }, isNew, problem, onChange }: NamesProps) {
  const [nameTyped, setNameTyped] = useState(false);
  const changeLabel = (next: string) => onChange({ label: next, name: isNew && !nameTyped ? nameFor(next) : name });
  return (
    <Group gap="xs" align="start">
      <TextInput
        flex="1 1 14rem"
        label={i18n.t("Name")}
        value={label}
        error={problem?.item === "label"}
        onChange={(e) => changeLabel(e.currentTarget.value)}
      />
      {isNew && (
        <TextInput
          flex="1 1 10rem"
          label={i18n.t("API name")}
          value={name}
          error={problem?.item === "name" && problem.text}
          maxLength={64}
          autoCapitalize="off"
          onChange={(e) => {
            setNameTyped(true);
            onChange({ name: e.currentTarget.value });
          }}
        />
      )}
      <Textarea
        autosize
        flex="3 1 20rem"
        label={i18n.t("Description")}
        value={description}
        error={problem?.item === "description"}
        onChange={(e) => onChange({ description: e.currentTarget.value })}
      />
    </Group>
  );
}
