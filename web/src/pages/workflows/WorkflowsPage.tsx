import { i18n } from "@lingui/core";
import { Button, Checkbox, FileButton, Group, Menu, Stack, Textarea } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { api } from "../../api/client";
import { useEntity } from "../../api/hooks";
import { refreshPolled } from "../../api/queue";
import {
  type Definition,
  exportWorkflow,
  saveWorkflow,
  useTemplates,
  useWorkflows,
  type Workflow,
} from "../../api/workflows";
import { IconTile } from "../../ui/Avatar";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { useIsMaster } from "../../ui/HeadOffice";
import { Icon, iconOf } from "../../ui/Icon";
import { ButtonLink } from "../../ui/links";
import { MoreMenu } from "../../ui/MoreMenu";
import { notifySaveError } from "../../ui/notifySaveError";
import { EmptyState, PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Row, Rows } from "../../ui/Rows";
import { Tag } from "../../ui/Tag";
import { MasterOnly } from "../jobs/MasterOnly";
import { triggerLabels } from "./choices";
import { EnabledSwitch } from "./EnabledSwitch";
import { localizeTemplate, newWorkflow } from "./templates";

// WorkflowsPage lists the workflows and the templates for new ones.
export function WorkflowsPage() {
  const isMaster = useIsMaster();
  const workflows = useWorkflows();
  const [isImporting, importDialog] = useDisclosure();
  return (
    <Stack maw={960}>
      <PageHeader
        title={i18n.t("Workflows")}
        actions={
          isMaster && (
            <>
              <Button variant="default" onClick={importDialog.open}>
                {i18n.t("Import YAML")}
              </Button>
              <ButtonLink to="/admin/workflows/$name" params={{ name: newWorkflow }} leftSection={<Icon name="plus" />}>
                {i18n.t("New workflow")}
              </ButtonLink>
            </>
          )
        }
      />
      <MasterOnly />
      <Panel title={i18n.t("All workflows")}>
        <ErrorAlert error={workflows.error} />
        {workflows.isPending && <RowsSkeleton />}
        {workflows.data?.length === 0 && (
          <EmptyState
            icon="workflow"
            title={i18n.t("No workflows yet")}
            hint={i18n.t("Create a workflow to assign records, send reminders, or request approvals automatically.")}
          />
        )}
        <Rows>
          {workflows.data?.map((workflow) => (
            <WorkflowRow key={workflow.definition.name} definition={workflow.definition} to={workflow.definition.name}>
              {isMaster ? <Actions workflow={workflow} /> : workflow.disabled && <Tag>{i18n.t("Disabled")}</Tag>}
            </WorkflowRow>
          ))}
        </Rows>
      </Panel>
      {isMaster && <Templates />}
      {isImporting && <ImportDialog onClose={importDialog.close} />}
    </Stack>
  );
}

function WorkflowRow({ definition, to, children }: { definition: Definition; to: string; children?: ReactNode }) {
  const entity = useEntity(definition.entity);
  return (
    <Row
      start={<IconTile name={iconOf(definition.entity)} />}
      title={definition.label ?? definition.name}
      to={`/admin/workflows/${to}`}
      detail={`${entity?.plural ?? definition.entity} · ${triggerLabels()[definition.trigger.type]}`}
      end={children}
    />
  );
}

function Actions({ workflow }: { workflow: Workflow }) {
  const { name, label = name } = workflow.definition;
  const [isDeleting, deleteDialog] = useDisclosure();
  return (
    <Group gap="xs" wrap="nowrap">
      <EnabledSwitch workflow={workflow} />
      <MoreMenu name={label}>
        <Menu.Item onClick={() => exportWorkflow(workflow).catch(notifySaveError)}>{i18n.t("Export YAML")}</Menu.Item>
        <Menu.Item onClick={deleteDialog.open}>{i18n.t("Delete")}</Menu.Item>
      </MoreMenu>
      {isDeleting && (
        <ActionDialog
          title={i18n.t("Delete {name}", { name: label })}
          label={i18n.t("Delete")}
          action={() => api.delete("/workflows/{name}", { path: { name } }).then(refreshPolled)}
          onClose={deleteDialog.close}
        >
          {i18n.t("Its versions and runs are deleted too. To keep them, disable the workflow instead.")}
        </ActionDialog>
      )}
    </Group>
  );
}

function Templates() {
  const templates = useTemplates();
  return (
    <Panel title={i18n.t("Start from a template")}>
      <ErrorAlert error={templates.error} />
      <Rows>
        {templates.data?.map((t) => (
          <WorkflowRow key={t.name} definition={localizeTemplate(t)} to={`${newWorkflow}?template=${t.name}`} />
        ))}
      </Rows>
    </Panel>
  );
}

function ImportDialog({ onClose }: { onClose: () => void }) {
  const [yaml, setYaml] = useState("");
  const [replace, setReplace] = useState(false);
  const navigate = useNavigate();
  const save = async () => {
    const { definition } = await saveWorkflow({ yaml, enabled: false, base_version: replace ? undefined : 0 });
    await refreshPolled();
    await navigate({ to: "/admin/workflows/$name", params: { name: definition.name } });
  };
  return (
    <ActionDialog title={i18n.t("Import YAML")} label={i18n.t("Save as disabled")} action={save} onClose={onClose}>
      <FileButton accept=".yaml,.yml" onChange={(file) => file?.text().then(setYaml)}>
        {(props) => (
          <Button {...props} variant="default" me="auto">
            {i18n.t("Choose file")}
          </Button>
        )}
      </FileButton>
      <Textarea
        label="YAML"
        value={yaml}
        onChange={(e) => setYaml(e.currentTarget.value)}
        rows={12}
        spellCheck={false}
        styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)" } }}
        required
        data-autofocus
      />
      <Checkbox
        label={i18n.t("If the workflow exists, save this as its next version")}
        checked={replace}
        onChange={(e) => setReplace(e.currentTarget.checked)}
      />
    </ActionDialog>
  );
}
