import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, Group, List, Loader, Stack, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { queryClient } from "../../api/hooks";
import { type Choice, erasePerson, type PersonMatch } from "../../api/privacy";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ErasurePreview, RecordLink } from "./Preview";

type Props = {
  found: PersonMatch[];
  onExport: (people: PersonMatch[], choice: Choice) => void;
  onClose: (erased: boolean) => void;
};

const blockerText = (reason = "") =>
  new Map([
    ["the case is open", i18n.t("the case is open")],
    [
      "the case is open and other people have written in it; the erasure moves their emails to a new case",
      i18n.t("the case is open and other people have written in it; the erasure moves their emails to a new case"),
    ],
    [
      "the case is open and other people have written in it; the erasure closes it, because required fields or rules prevent a new case",
      i18n.t(
        "the case is open and other people have written in it; the erasure closes it, because required fields or rules prevent a new case",
      ),
    ],
    ["the order is in progress", i18n.t("the order is in progress")],
    ["the invoice is not paid", i18n.t("the invoice is not paid")],
  ]).get(reason) ?? reason;

// ErasureForm previews the outcome for each record, then erases the person's data on all nodes.
export function ErasureForm({ found, onExport, onClose }: Props) {
  const [people, setPeople] = useState(found);
  const [choice, setChoice] = useState<Choice>({ select: [], exclude: [] });
  const [reason, setReason] = useState("");
  const [force, setForce] = useState(false);
  const [confirmed, setConfirmed] = useState(false);
  const preview = useMutation({
    mutationFn: (records: PersonMatch[]) => erasePerson(records, { preview: true }),
    onSuccess: ({ records }) => {
      const offered = new Set(records.flatMap((r) => [`${r.entity}:${r.id}`, ...(r.matches?.map((m) => m.id) ?? [])]));
      const stillOffered = (ids: string[]) => ids.filter((id) => offered.has(id));
      setChoice((old) => ({ select: stillOffered(old.select), exclude: stillOffered(old.exclude) }));
      setConfirmed(false);
    },
  });
  const erasure = useMutation({
    mutationFn: () => erasePerson(people, { reason: reason.trim(), force, ...choice }),
    onSuccess: () => {
      onClose(true);
      return queryClient.invalidateQueries({ queryKey: ["list"] });
    },
    onError: () => preview.mutate(people), // the records may have changed
  });
  const { mutate: loadPreview } = preview;
  useEffect(() => loadPreview(people), [loadPreview, people]);
  const addPerson = (p: PersonMatch) => setPeople([...people, p]);
  const plan = preview.data;
  const error = preview.error ?? erasure.error;
  const blocked = (plan?.blockers.length ?? 0) > 0;
  return (
    <Stack gap="sm">
      {preview.isPending && <Loader size="sm" aria-label={i18n.t("Loading")} />}
      {plan && (
        <>
          {plan.possible_matches.length > 0 && (
            <Alert color="yellow" title={i18n.t("Similar records that will not be erased")}>
              <Stack gap="xs">
                {plan.possible_matches.map((p) => (
                  <Group key={p.id} gap="xs">
                    <RecordLink record={p} /> {p.email}
                    <Button size="compact-xs" variant="default" onClick={() => addPerson(p)}>
                      {i18n.t("This is the same person")}
                    </Button>
                  </Group>
                ))}
              </Stack>
            </Alert>
          )}
          <ErasurePreview records={plan.records} choice={choice} onChange={setChoice} />
          {blocked && (
            <Alert color="orange" title={i18n.t("This person has open items")}>
              <List size="sm">
                {plan.blockers.map((b) => (
                  <List.Item key={b.id}>
                    {b.title}: {blockerText(b.reason)}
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
            description={i18n.t(
              "Earlier backups keep the data and its encryption keys until they expire. A restore erases it again.",
            )}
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
            <Button variant="default" onClick={() => onExport(people, choice)}>
              {i18n.t("Export with this selection")}
            </Button>
            <Button variant="default" onClick={() => onClose(false)}>
              {i18n.t("Cancel")}
            </Button>
          </Group>
        </>
      )}
      <ErrorAlert error={error} />
    </Stack>
  );
}
