import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, Group, List, Stack, Text, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { queries } from "../../api/hooks";
import { erase, type Fate, type Somebody } from "../../api/privacy";

// Erase says what would become of each record, and then has a person forgotten everywhere.
export function Erase({ people, onClose }: { people: Somebody[]; onClose: () => void }) {
  const [reason, setReason] = useState("");
  const [force, setForce] = useState(false);
  const [sure, setSure] = useState(false);
  const preview = useMutation({ mutationFn: () => erase(people, { preview: true }) });
  const run = useMutation({
    mutationFn: () => erase(people, { reason: reason.trim(), force }),
    onSuccess: () => queries.invalidateQueries({ queryKey: ["list"] }),
  });
  const { mutate: look } = preview;
  useEffect(() => look(), [look]);
  if (run.data) {
    return (
      <Alert color="green" role="status" withCloseButton closeButtonLabel={i18n.t("Close")} onClose={onClose}>
        {i18n.t("The person is being forgotten. The receipt below says which nodes have done so.")}
      </Alert>
    );
  }
  const plan = preview.data;
  const error = preview.error ?? run.error;
  const blocked = (plan?.blocks.length ?? 0) > 0;
  return (
    <Stack gap="sm">
      {error && (
        <Alert color="red" role="alert">
          {error.message}
        </Alert>
      )}
      {plan && (
        <>
          <Fates title={i18n.t("Erased for good")} list={plan.records.filter((f) => f.fate === "erased")} />
          <Fates
            title={i18n.t("Stays without anything about the person")}
            list={plan.records.filter((f) => f.fate === "cleaned")}
          />
          <Fates
            title={i18n.t("Keeps the name, as papers need it")}
            list={plan.records.filter((f) => f.fate === "named")}
          />
          <Fates title={i18n.t("Has to stay by law")} list={plan.records.filter((f) => f.fate === "kept")} />
          {plan.alike.length > 0 && (
            <Alert color="yellow" title={i18n.t("Maybe the same person, and not erased")}>
              {plan.alike.map((p) => p.title).join(", ")}
            </Alert>
          )}
          {blocked && (
            <Alert color="orange" title={i18n.t("Something is under way with this person")}>
              <List size="sm">
                {plan.blocks.map((b) => (
                  <List.Item key={b.id}>
                    {b.title}: {b.why}
                  </List.Item>
                ))}
              </List>
              <Checkbox
                mt="xs"
                label={i18n.t("Erase all the same")}
                checked={force}
                onChange={(e) => setForce(e.currentTarget.checked)}
              />
            </Alert>
          )}
          <TextInput
            required
            label={i18n.t("Reason")}
            description={i18n.t("Without a name: it is kept, and stands on the receipt. Such as “letter of 3 March”.")}
            value={reason}
            onChange={(e) => setReason(e.currentTarget.value)}
          />
          <Checkbox
            label={i18n.t("I know that nothing brings it back")}
            checked={sure}
            onChange={(e) => setSure(e.currentTarget.checked)}
          />
          <Group>
            <Button
              color="red.9"
              loading={run.isPending}
              disabled={!sure || reason.trim() === "" || (blocked && !force)}
              onClick={() => run.mutate()}
            >
              {i18n.t("Forget this person")}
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

function Fates({ title, list }: { title: string; list: Fate[] }) {
  if (list.length === 0) return null;
  return (
    <div>
      <Text fw={600}>
        {title} ({list.length.toLocaleString(i18n.locale)})
      </Text>
      <List size="sm">
        {list.slice(0, 10).map((f) => (
          <List.Item key={f.id}>
            {f.title || f.entity}{" "}
            {f.until && i18n.t("until {day}", { day: new Date(f.until).toLocaleDateString(i18n.locale) })}
          </List.Item>
        ))}
        {list.length > 10 && <List.Item>{i18n.t("and {n} more", { n: list.length - 10 })}</List.Item>}
      </List>
    </div>
  );
}
