import { i18n } from "@lingui/core";
import { Alert, Button, Modal, MultiSelect, NumberInput, Select, Stack, TagsInput, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { rolesIn, usePermissions } from "../../api/permissions";
import { addServiceAccount } from "../../api/serviceAccounts";
import { useSites } from "../../api/sites";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { Secret } from "../../ui/Secret";

// NewApiKeyDialog creates a service account and shows its API key once.
export function NewApiKeyDialog({ onClose }: { onClose: () => void }) {
  const permissions = usePermissions();
  const sites = useSites();
  const [name, setName] = useState("");
  const [roles, setRoles] = useState<string[]>([]);
  const [site, setSite] = useState<string | null>(null);
  const [addresses, setAddresses] = useState<string[]>([]);
  const [days, setDays] = useState<string | number>(90);
  const createAccount = useMutation({
    mutationFn: () => addServiceAccount({ name, roles, site: site ?? "", addresses, days: Number(days) || 90 }),
  });
  const fullAccess = roles.includes("admin");
  return (
    <Modal opened onClose={onClose} size="lg" title={i18n.t("New API key")} closeOnClickOutside={false}>
      {createAccount.data ? (
        <Stack>
          <Secret
            label={i18n.t("API key for {name}", { name })}
            value={createAccount.data}
            hint={i18n.t("Copy this key now. It will not be shown again.")}
          />
          <Button variant="default" onClick={onClose}>
            {i18n.t("Done")}
          </Button>
        </Stack>
      ) : (
        <form
          onSubmit={(e) => {
            e.preventDefault();
            createAccount.mutate();
          }}
        >
          <Stack>
            <TextInput
              data-autofocus
              required
              maxLength={64}
              label={i18n.t("Name")}
              description={i18n.t("Identifies this service account in the audit log.")}
              value={name}
              onChange={(e) => setName(e.currentTarget.value)}
            />
            <MultiSelect
              withAsterisk
              label={i18n.t("Roles")}
              description={i18n.t("Use a dedicated role with only the permissions that the integration needs.")}
              data={rolesIn(permissions.data ?? [])}
              value={roles}
              onChange={setRoles}
              searchable
            />
            {fullAccess && (
              <Alert color="orange">{i18n.t("This role grants full access to anyone who has the key.")}</Alert>
            )}
            <Select
              label={i18n.t("Limit to the territories of this site")}
              data={(sites.data ?? []).map((s) => s.name)}
              value={site}
              onChange={setSite}
              clearable
            />
            <TagsInput
              label={i18n.t("Allowed IP addresses")}
              description={i18n.t("For example, 10.1.0.0/16. Leave empty to allow any address.")}
              value={addresses}
              onChange={setAddresses}
            />
            <NumberInput label={i18n.t("Expires after (days)")} min={1} max={366} value={days} onChange={setDays} />
            <ErrorAlert error={createAccount.error} />
            <Button type="submit" loading={createAccount.isPending} disabled={name.trim() === "" || roles.length === 0}>
              {i18n.t("Create API key")}
            </Button>
          </Stack>
        </form>
      )}
    </Modal>
  );
}
