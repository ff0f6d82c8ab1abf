import { i18n } from "@lingui/core";
import { Button, Text } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useMutation } from "@tanstack/react-query";
import { queryClient } from "../../api/hooks";
import { type MassResult, undoMassUpdate } from "../../api/mass";
import { ErrorAlert } from "../../ui/ErrorAlert";

// notifyMassResult reports the result of a mass update or delete and offers to undo it, even if it was
// interrupted.
export const notifyMassResult = (entity: string, result: MassResult, deleted: boolean, interrupted = false) =>
  notifications.show({
    autoClose: interrupted || result.failed > 0 ? false : 20_000,
    color: interrupted || result.failed > 0 ? "orange" : "green",
    closeButtonProps: { "aria-label": i18n.t("Close") },
    title: deleted
      ? i18n.t("{n, plural, one {# record deleted} other {# records deleted}}", { n: result.changed })
      : i18n.t("{n, plural, one {# record changed} other {# records changed}}", { n: result.changed }),
    message: <MassNotification entity={entity} result={result} />,
  });

const notChangedMessage = (n: number, reason: string) =>
  i18n.t("{n, plural, one {# record was} other {# records were}} not changed: {why}", { n, why: reason });

function MassNotification({ entity, result }: { entity: string; result: MassResult }) {
  const undo = useMutation({
    mutationFn: () => undoMassUpdate(result),
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["list", entity] }),
  });
  if (undo.isSuccess) {
    const { failed, kept, reason } = undo.data;
    if (failed > 0) return notChangedMessage(failed, reason);
    return kept === 0
      ? i18n.t("Changes undone.")
      : i18n.t("{n, plural, one {# change was} other {# changes were}} not undone: {why}", { n: kept, why: reason });
  }
  return (
    <>
      {result.failed > 0 && <Text size="sm">{notChangedMessage(result.failed, result.reason)}</Text>}
      <ErrorAlert error={undo.error} />
      {result.id && (result.irreversible === 0 || result.irreversible < result.changed) && (
        <Button size="compact-sm" variant="light" mt={4} loading={undo.isPending} onClick={() => undo.mutate()}>
          {i18n.t("Undo")}
        </Button>
      )}
    </>
  );
}
