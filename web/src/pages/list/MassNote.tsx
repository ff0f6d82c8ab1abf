import { i18n } from "@lingui/core";
import { Alert, Button, Text } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useMutation } from "@tanstack/react-query";
import { queries } from "../../api/hooks";
import { type MassResult, undoMany } from "../../api/mass";

// tellOfMass says what became of a change of many records, and lets it be undone, also if it broke off.
export const tellOfMass = (entity: string, result: MassResult, broken = false) =>
  notifications.show({
    autoClose: broken || result.failed > 0 ? false : 20_000,
    color: broken || result.failed > 0 ? "orange" : "green",
    closeButtonProps: { "aria-label": i18n.t("Close") },
    title: i18n.t("{n, plural, one {# record changed} other {# records changed}}", { n: result.changed }),
    message: <MassNote entity={entity} result={result} />,
  });

const leftAsBefore = (n: number, why: string) =>
  i18n.t("{n, plural, one {# record was} other {# records were}} left as before: {why}", { n, why });

function MassNote({ entity, result }: { entity: string; result: MassResult }) {
  const undo = useMutation({
    mutationFn: () => undoMany(result),
    onSettled: () => queries.invalidateQueries({ queryKey: ["list", entity] }),
  });
  if (undo.isSuccess) {
    const { failed, kept, why } = undo.data;
    if (failed > 0) return leftAsBefore(failed, why);
    return kept === 0
      ? i18n.t("All is as it was before.")
      : i18n.t("It is undone. {n, plural, one {# value stays} other {# values stay}}, changed by somebody since.", {
          n: kept,
        });
  }
  return (
    <>
      {result.failed > 0 && <Text size="sm">{leftAsBefore(result.failed, result.why)}</Text>}
      {undo.error && <Alert color="red">{undo.error.message}</Alert>}
      {result.id && (
        <Button size="compact-sm" variant="light" mt={4} loading={undo.isPending} onClick={() => undo.mutate()}>
          {i18n.t("Undo")}
        </Button>
      )}
    </>
  );
}
