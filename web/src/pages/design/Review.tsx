import { i18n } from "@lingui/core";
import { Alert, Badge, Button, Group, List, Modal, Stack, Text } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useState } from "react";
import { type Change, type EntityDesign, foresee, make } from "../../api/design";
import { awayOf, type Fault, faultOf, memberLabel } from "./words";

interface Proposal {
  design: EntityDesign;
  changes: Change[];
  done: () => void;
}

// useProposal asks the node what a design would change, and shows that before it is done.
export function useProposal() {
  const [proposal, setProposal] = useState<Proposal>();
  const [fault, setFault] = useState<Fault>();
  const [busy, setBusy] = useState(false);
  const attempt = async (what: () => Promise<void>) => {
    setBusy(true);
    setFault(undefined);
    try {
      await what();
    } catch (error) {
      setProposal(undefined);
      setFault(faultOf(error));
    } finally {
      setBusy(false);
    }
  };
  const propose = (design: EntityDesign, done: () => void) =>
    attempt(async () => setProposal({ design, changes: await foresee(design), done }));
  const confirm = () =>
    attempt(async () => {
      if (!proposal) return;
      await make(proposal.design);
      setProposal(undefined);
      notifications.show({
        color: "green",
        withCloseButton: false,
        message: i18n.t("Saved. Branches have it within a second."),
      });
      proposal.done();
    });
  const review = proposal && (
    <Review changes={proposal.changes} busy={busy} onConfirm={confirm} onBack={() => setProposal(undefined)} />
  );
  return { propose, fault, busy, review };
}

function Review(props: { changes: Change[]; busy: boolean; onConfirm: () => void; onBack: () => void }) {
  const { changes } = props;
  const none = changes.length === 0;
  return (
    <Modal opened onClose={props.onBack} title={i18n.t("What changes")} size="lg">
      <Stack>
        {none && <Text>{i18n.t("Nothing: it is like that already.")}</Text>}
        {changes.map((change) => (
          <Effect key={`${change.entity}.${change.field}`} change={change} />
        ))}
        <Group justify="flex-end">
          <Button variant="default" onClick={props.onBack}>
            {i18n.t("Back")}
          </Button>
          {!none && (
            <Button loading={props.busy} onClick={props.onConfirm} data-autofocus>
              {i18n.t("Save for all branches")}
            </Button>
          )}
        </Group>
      </Stack>
    </Modal>
  );
}

function Effect({ change }: { change: Change }) {
  const actions = {
    add: i18n.t("new"),
    change: i18n.t("changes"),
    retire: i18n.t("out of use"),
    restore: i18n.t("in use again"),
  };
  const away = awayOf(change);
  return (
    <div>
      <Group gap="xs">
        <Text fw={600}>{change.field ?? change.entity}</Text>
        <Badge variant="light" tt="none">
          {actions[change.action]}
        </Badge>
      </Group>
      <List size="sm">
        {change.what?.map((what) => {
          const [member = "", ...rest] = what.split(": ");
          const value = { true: i18n.t("yes"), false: i18n.t("no") }[rest.join(": ")] ?? rest.join(": ");
          return (
            <List.Item key={what}>
              {memberLabel(member)}: {value.length > 200 ? `${value.slice(0, 200)}…` : value}
            </List.Item>
          );
        })}
      </List>
      {change.records !== undefined && (
        <Alert color="orange" mt="xs" p="xs">
          {i18n.t(
            "Every node lists {n, plural, one {# record} other {# records}} anew for it, about a second for each 200,000. Edits at head office wait that long.",
            { n: change.records },
          )}
        </Alert>
      )}
      {away && (
        <Text size="sm" mt={4}>
          {away}
        </Text>
      )}
    </div>
  );
}
