import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, Group, List, Stack, Text, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { queryClient } from "../../api/hooks";
import { type ErasureOutcome, erasePerson, type PersonMatch } from "../../api/privacy";
import { formatDate, numberLocale } from "../../ui/format";

// ErasureForm previews the outcome for each record, then erases the person's data on all nodes.
export function ErasureForm({ people, onClose }: { people: PersonMatch[]; onClose: () => void }) {
  const [reason, setReason] = useState("");
  const [force, setForce] = useState(false);
  const [confirmed, setConfirmed] = useState(false);
  const preview = useMutation({ mutationFn: () => erasePerson(people, { preview: true }) });
  const erasure = useMutation({
    mutationFn: () => erasePerson(people, { reason: reason.trim(), force }),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["list"] }),
  });
  const { mutate: loadPreview } = preview;
  useEffect(() => loadPreview(), [loadPreview]);
  if (erasure.data) {
    return (
      <Alert color="green" role="status" withCloseButton closeButtonLabel={i18n.t("Close")} onClose={onClose}>
        {i18n.t("Erasure started. The receipt below shows which nodes have completed it.")}
      </Alert>
    );
  }
  const plan = preview.data;
  const error = preview.error ?? erasure.error;
  const blocked = (plan?.blockers.length ?? 0) > 0;
  return (
    <Stack gap="sm">
      {error && (
        <Alert color="red" role="alert">
          {error.message}
        </Alert>
      )}
      {plan && (
        <>
          <OutcomeList
            title={i18n.t("Permanently erased")}
            outcomes={plan.records.filter((record) => record.outcome === "erased")}
          />
          <OutcomeList
            title={i18n.t("Kept (personal data removed)")}
            outcomes={plan.records.filter((record) => record.outcome === "cleaned")}
          />
          <OutcomeList
            title={i18n.t("Erased except for name (needed on business documents)")}
            outcomes={plan.records.filter((record) => record.outcome === "named")}
          />
          <OutcomeList
            title={i18n.t("Retained by law")}
            outcomes={plan.records.filter((record) => record.outcome === "kept")}
          />
          {plan.possible_matches.length > 0 && (
            <Alert color="yellow" title={i18n.t("Possible matches that will not be erased")}>
              {plan.possible_matches.map((p) => p.title).join(", ")}
            </Alert>
          )}
          {blocked && (
            <Alert color="orange" title={i18n.t("This person has open items")}>
              <List size="sm">
                {plan.blockers.map((b) => (
                  <List.Item key={b.id}>
                    {b.title}: {b.reason}
                  </List.Item>
                ))}
              </List>
              <Checkbox
                mt="xs"
                label={i18n.t("Erase anyway")}
                checked={force}
                onChange={(e) => setForce(e.currentTarget.checked)}
              />
            </Alert>
          )}
          <TextInput
            required
            label={i18n.t("Reason")}
            description={i18n.t(
              "The reason is kept and appears on the receipt, so do not include names. Example: “Request of March 3”.",
            )}
            value={reason}
            onChange={(e) => setReason(e.currentTarget.value)}
          />
          <Checkbox
            label={i18n.t("I understand that this cannot be undone")}
            checked={confirmed}
            onChange={(e) => setConfirmed(e.currentTarget.checked)}
          />
          <Group>
            <Button
              color="red.9"
              loading={erasure.isPending}
              disabled={!confirmed || reason.trim() === "" || (blocked && !force)}
              onClick={() => erasure.mutate()}
            >
              {i18n.t("Erase personal data")}
            </Button>
            <Button variant="default" onClick={onClose}>
              {i18n.t("Cancel")}
            </Button>
          </Group>
        </>
      )}
    </Stack>
  );
}

function OutcomeList({ title, outcomes }: { title: string; outcomes: ErasureOutcome[] }) {
  if (outcomes.length === 0) return null;
  return (
    <div>
      <Text fw={600}>
        {title} ({outcomes.length.toLocaleString(numberLocale())})
      </Text>
      <List size="sm">
        {outcomes.slice(0, 10).map((record) => (
          <List.Item key={record.id}>
            {record.title || record.entity} {record.until && i18n.t("until {day}", { day: formatDate(record.until) })}
          </List.Item>
        ))}
        {outcomes.length > 10 && <List.Item>{i18n.t("and {n} more", { n: outcomes.length - 10 })}</List.Item>}
      </List>
    </div>
  );
}
