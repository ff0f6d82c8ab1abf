import { i18n } from "@lingui/core";
import { Badge, Button, Card, Group, Modal, Stack, Text, Title } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { useHasPrivilege } from "../../api/currentUser";
import {
  activateServiceAccount,
  deactivateServiceAccount,
  deleteServiceAccount,
  rotateApiKey,
  type ServiceAccount,
  useServiceAccounts,
} from "../../api/serviceAccounts";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { formatDate } from "../../ui/format";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { Icon } from "../../ui/Icon";
import { AnchorLink } from "../../ui/links";
import { EmptyState, PageHeader } from "../../ui/Panel";
import { Secret } from "../../ui/Secret";
import { NewApiKeyDialog } from "./NewApiKeyDialog";

// ApiKeysPage lists the service accounts and manages their API keys.
export function ApiKeysPage() {
  const accounts = useServiceAccounts();
  const isMaster = useIsMaster();
  const [isDialogOpen, dialog] = useDisclosure();
  return (
    <Stack maw={860}>
      <PageHeader
        title={i18n.t("API keys")}
        actions={
          <Button onClick={dialog.open} disabled={!isMaster} leftSection={<Icon name="plus" />}>
            {i18n.t("New API key")}
          </Button>
        }
      />
      <Text maw={720}>
        {i18n.t(
          "Integrations such as a web store or ERP connect with an API key. Give each its own key, so you can limit or deactivate it without affecting the others.",
        )}
      </Text>
      <HeadOfficeNotice />
      <ErrorAlert error={accounts.error} />
      {accounts.data?.length === 0 && (
        <EmptyState
          icon="shield"
          title={i18n.t("No API keys yet")}
          hint={i18n.t("Create a key to let another system use the API.")}
        />
      )}
      {accounts.data?.map((serviceAccount) => (
        <ServiceAccountCard key={serviceAccount.id} account={serviceAccount} disabled={!isMaster} />
      ))}
      {isDialogOpen && <NewApiKeyDialog onClose={dialog.close} />}
    </Stack>
  );
}

type Action = "rotate" | "replace" | "deactivate" | "activate" | "delete";

function ServiceAccountCard({ account: serviceAccount, disabled }: { account: ServiceAccount; disabled: boolean }) {
  const [actionToConfirm, setActionToConfirm] = useState<Action>();
  const [secret, setSecret] = useState("");
  const canAudit = useHasPrivilege("audit");
  const mutation = useMutation({
    mutationFn: async (action: Action) => {
      if (action === "rotate" || action === "replace")
        setSecret(await rotateApiKey(serviceAccount, action === "replace"));
      else if (action === "deactivate") await deactivateServiceAccount(serviceAccount);
      else if (action === "activate") await activateServiceAccount(serviceAccount);
      else await deleteServiceAccount(serviceAccount);
    },
    onSuccess: () => setActionToConfirm(undefined),
  });
  const expired = Date.parse(serviceAccount.until) < Date.now();
  const expiryDate = formatDate(serviceAccount.until);
  const usable = serviceAccount.active && !expired;
  const openDialog = (action: Action) => {
    mutation.reset();
    setActionToConfirm(action);
  };
  const dialogText = actionToConfirm && confirmationText(actionToConfirm, serviceAccount.name);
  return (
    <Card withBorder component="article" aria-label={serviceAccount.name}>
      <Stack gap="xs">
        <Group justify="space-between">
          <Title order={2} size="h4">
            {serviceAccount.name}
          </Title>
          <Badge color={usable ? "green.9" : "gray.7"} tt="none">
            {!serviceAccount.active
              ? i18n.t("Inactive")
              : expired
                ? i18n.t("Expired {day}", { day: expiryDate })
                : i18n.t("Expires {day}", { day: expiryDate })}
          </Badge>
        </Group>
        <Text size="sm">
          {i18n.t("Roles: {roles}", { roles: serviceAccount.roles.join(", ") })} ·{" "}
          {serviceAccount.addresses.length > 0
            ? i18n.t("only from {addresses}", { addresses: serviceAccount.addresses.join(", ") })
            : i18n.t("from any IP address")}
          {serviceAccount.site && ` · ${i18n.t("territories of {site}", { site: serviceAccount.site })}`} ·{" "}
          {i18n.t("expires after {n, plural, one {# day} other {# days}} of inactivity", {
            n: serviceAccount.idleDays,
          })}
        </Text>
        <Group gap="xs">
          {usable ? (
            <>
              <Button size="xs" variant="default" disabled={disabled} onClick={() => openDialog("rotate")}>
                {i18n.t("Rotate key…")}
              </Button>
              <Button size="xs" variant="default" disabled={disabled} onClick={() => openDialog("replace")}>
                {i18n.t("Replace compromised key…")}
              </Button>
              <Button size="xs" variant="default" disabled={disabled} onClick={() => openDialog("deactivate")}>
                {i18n.t("Deactivate…")}
              </Button>
            </>
          ) : (
            <>
              <Button size="xs" variant="default" disabled={disabled} onClick={() => openDialog("activate")}>
                {i18n.t("Reactivate…")}
              </Button>
              <Button size="xs" variant="default" disabled={disabled} onClick={() => openDialog("delete")}>
                {i18n.t("Delete…")}
              </Button>
            </>
          )}
          {canAudit && (
            <AnchorLink to="/admin/audit" search={{ actor: `service_account:${serviceAccount.name}` }} size="sm">
              {i18n.t("View audit log")}
            </AnchorLink>
          )}
        </Group>
      </Stack>
      <Modal
        opened={actionToConfirm !== undefined}
        onClose={() => setActionToConfirm(undefined)}
        title={dialogText?.title}
      >
        <Text mb="sm">{dialogText?.description}</Text>
        <ErrorAlert error={mutation.error} mb="sm" />
        <Button
          data-autofocus
          loading={mutation.isPending}
          onClick={() => actionToConfirm && mutation.mutate(actionToConfirm)}
        >
          {dialogText?.confirmLabel}
        </Button>
      </Modal>
      <Modal
        opened={secret !== ""}
        onClose={() => setSecret("")}
        size="lg"
        title={serviceAccount.name}
        closeOnClickOutside={false}
      >
        <Secret
          label={i18n.t("API key for {name}", { name: serviceAccount.name })}
          value={secret}
          hint={i18n.t("Copy this key now. It will not be shown again.")}
        />
      </Modal>
    </Card>
  );
}

function confirmationText(action: Action, name: string): { title: string; description: string; confirmLabel: string } {
  switch (action) {
    case "rotate":
      return {
        title: i18n.t("Rotate the API key for {name}", { name }),
        description: i18n.t(
          "The old key stays valid for one more day, so the integration can switch without downtime.",
        ),
        confirmLabel: i18n.t("Rotate key"),
      };
    case "replace":
      return {
        title: i18n.t("Replace the compromised API key for {name}", { name }),
        description: i18n.t(
          "The old key is revoked immediately at every online branch. The integration stops working until it has the new key.",
        ),
        confirmLabel: i18n.t("Revoke and replace"),
      };
    case "deactivate":
      return {
        title: i18n.t("Deactivate {name}", { name }),
        description: i18n.t("The key stops working everywhere within seconds. You can reactivate it later."),
        confirmLabel: i18n.t("Deactivate"),
      };
    case "activate":
      return {
        title: i18n.t("Reactivate {name}", { name }),
        description: i18n.t("The existing key will be valid for 90 days from now."),
        confirmLabel: i18n.t("Reactivate"),
      };
    case "delete":
      return {
        title: i18n.t("Delete {name}", { name }),
        description: i18n.t("The key is permanently revoked. Its activity remains in the audit log."),
        confirmLabel: i18n.t("Delete"),
      };
  }
}
