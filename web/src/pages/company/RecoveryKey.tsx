import { i18n } from "@lingui/core";
import { Alert, Button, Card, Code, Stack, Text, Title } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { saveBlob } from "../../api/download";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { formatDateTime } from "../../ui/format";

// RecoveryKey explains the key that restores backups, and lets an admin who does not have it create another.
export function RecoveryKey() {
  const keys = useQuery({ queryKey: ["keys"], queryFn: ({ signal }) => api.get("/keys", { signal }) });
  const [confirming, setConfirming] = useState(false);
  const [secret, setSecret] = useState<string>();
  if (!keys.data) return <ErrorAlert error={keys.error} />;
  const current = keys.data.recovery_key;
  const replace = async () => {
    setSecret((await api.post("/keys/recovery")).secret);
    await keys.refetch();
  };
  return (
    <Card withBorder>
      <Stack gap="sm" align="start">
        <Title order={2} size="h5">
          {i18n.t("Recovery key")}
        </Title>
        <Text size="sm">
          {i18n.t("You need the recovery key to restore a backup. Keep it away from the server, such as in a safe.")}{" "}
          {current
            ? i18n.t("It was shown once, on {time}. If you do not have it, create a new key now.", {
                time: formatDateTime(current.created_at, "medium"),
              })
            : i18n.t("Your company has none yet.")}
        </Text>
        {secret ? (
          <Alert color="yellow">
            <Stack gap="sm" align="start">
              <b>{i18n.t("Store this key now. It is not shown again.")}</b>
              <Code style={{ overflowWrap: "anywhere" }}>{secret}</Code>
              <Button onClick={() => saveBlob(new Blob([`${secret}\n`]), "tradepost-recovery-key.txt")}>
                {i18n.t("Download")}
              </Button>
            </Stack>
          </Alert>
        ) : (
          <Button variant="default" onClick={() => setConfirming(true)}>
            {i18n.t("Create a new key")}
          </Button>
        )}
      </Stack>
      {confirming && (
        <ActionDialog
          title={i18n.t("Create a new key")}
          label={i18n.t("Create")}
          action={replace}
          onClose={() => setConfirming(false)}
        >
          <Text size="sm">{i18n.t("New backups will need the new key. Earlier backups still need the old one.")}</Text>
        </ActionDialog>
      )}
    </Card>
  );
}
