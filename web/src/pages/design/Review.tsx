import { i18n } from "@lingui/core";
import { Alert, Badge, Button, Group, List, Modal, Stack, Text } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useState } from "react";
import { applyDesign, type EntityDesign, previewDesign, type SchemaChange } from "../../api/design";
import { useEntity } from "../../api/hooks";
import type { Api } from "../../api/types";
import { Dependents } from "../../ui/Dependents";
import { describeDetail, type FormError, offlineImpact, toFormError } from "./labels";

interface Proposal {
  design: EntityDesign;
  preview: Api["SchemaChangeResult"];
  onDone: () => void;
}

// useSchemaProposal previews a schema change on the server and asks for confirmation before applying it.
// Call propose to start, and render the returned review element, which is the confirmation dialog.
export function useSchemaProposal() {
  const [proposal, setProposal] = useState<Proposal>();
  const [formError, setFormError] = useState<FormError>();
  const [busy, setBusy] = useState(false);
  const runFormAction = async (action: () => Promise<void>) => {
    setBusy(true);
    setFormError(undefined);
    try {
      await action();
    } catch (error) {
      setProposal(undefined);
      setFormError(toFormError(error));
    } finally {
      setBusy(false);
    }
  };
  const propose = (design: EntityDesign, onDone: () => void) =>
    runFormAction(async () => setProposal({ design, preview: await previewDesign(design), onDone }));
  const confirm = () =>
    runFormAction(async () => {
      if (!proposal) return;
      await applyDesign(proposal.design);
      setProposal(undefined);
      notifications.show({
        color: "green",
        withCloseButton: false,
        message: i18n.t("Saved. Changes sync to branches within a second."),
      });
      proposal.onDone();
    });
  const review = proposal && (
    <ReviewDialog preview={proposal.preview} busy={busy} onConfirm={confirm} onBack={() => setProposal(undefined)} />
  );
  return { propose, formError, busy, review };
}

function ReviewDialog(props: {
  preview: Api["SchemaChangeResult"];
  busy: boolean;
  onConfirm: () => void;
  onBack: () => void;
}) {
  const { changes, dependents = [] } = props.preview;
  const noChanges = changes.length === 0;
  return (
    <Modal opened onClose={props.onBack} title={i18n.t("Review changes")} size="lg">
      <Stack>
        {noChanges && <Text>{i18n.t("No changes to save.")}</Text>}
        {changes.map((change) => (
          <ChangeSummary
            key={`${change.entity}.${change.field}`}
            change={change}
            dependents={dependents.filter(({ uses }) => uses.entity === change.entity && uses.field === change.field)}
          />
        ))}
        <Group justify="flex-end">
          <Button variant="default" onClick={props.onBack}>
            {i18n.t("Back")}
          </Button>
          {!noChanges && (
            <Button loading={props.busy} onClick={props.onConfirm} data-autofocus>
              {i18n.t("Save for all branches")}
            </Button>
          )}
        </Group>
      </Stack>
    </Modal>
  );
}

function ChangeSummary({ change, dependents }: { change: SchemaChange; dependents: Api["Dependent"][] }) {
  const actionLabels = {
    add: i18n.t("New"),
    change: i18n.t("Changed"),
    retire: i18n.t("Deactivated"),
    restore: i18n.t("Reactivated"),
  };
  const entity = useEntity(change.entity);
  const existing = change.field ? entity?.fields.find((f) => f.name === change.field) : entity;
  const name = existing?.label ?? change.field ?? change.entity;
  const offlineNote = offlineImpact(change);
  return (
    <div>
      <Group gap="xs">
        <Text fw={600}>{name}</Text>
        <Badge variant="light" tt="none">
          {actionLabels[change.action]}
        </Badge>
      </Group>
      <List size="sm">
        {change.details?.map((detail) => (
          <List.Item key={detail}>{describeDetail(detail)}</List.Item>
        ))}
      </List>
      <Dependents name={name} items={dependents} />
      {change.records !== undefined && (
        <Alert color="orange" mt="xs" p="xs">
          {i18n.t(
            "Every node will reindex {n, plural, one {# record} other {# records}}. This takes about one second per 200,000 records. Edits at head office are paused during that time.",
            { n: change.records },
          )}
        </Alert>
      )}
      {offlineNote && (
        <Text size="sm" mt={4}>
          {offlineNote}
        </Text>
      )}
    </div>
  );
}
