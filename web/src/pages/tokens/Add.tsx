import { i18n } from "@lingui/core";
import { Alert, Button, Modal, MultiSelect, NumberInput, Select, Stack, TagsInput, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { addConnector } from "../../api/connectors";
import { rolesIn, useRights } from "../../api/rights";
import { useSites } from "../../api/sites";
import { Secret } from "../../ui/Secret";

// Add makes a program's token, and shows it once.
export function Add({ onClose }: { onClose: () => void }) {
  const rights = useRights();
  const sites = useSites();
  const [name, setName] = useState("");
  const [roles, setRoles] = useState<string[]>([]);
  const [site, setSite] = useState<string | null>(null);
  const [addresses, setAddresses] = useState<string[]>([]);
  const [days, setDays] = useState<string | number>(90);
  const add = useMutation({
    mutationFn: () => addConnector({ name, roles, site: site ?? "", addresses, days: Number(days) || 90 }),
  });
  const strong = roles.includes("admin") || roles.includes("unassigned");
  return (
    <Modal opened onClose={onClose} size="lg" title={i18n.t("New program")} closeOnClickOutside={false}>
      {add.data ? (
        <Stack>
          <Secret
            label={i18n.t("Token of {name}", { name })}
            value={add.data}
            about={i18n.t("It is shown once. Nobody can look it up again, only make another one.")}
          />
          <Button variant="default" onClick={onClose}>
            {i18n.t("Done")}
          </Button>
        </Stack>
      ) : (
        <form
          onSubmit={(e) => {
            e.preventDefault();
            add.mutate();
          }}
        >
          <Stack>
            <TextInput
              data-autofocus
              required
              maxLength={64}
              label={i18n.t("Name")}
              description={i18n.t("By it you find on record what the program has done.")}
              value={name}
              onChange={(e) => setName(e.currentTarget.value)}
            />
            <MultiSelect
              withAsterisk
              label={i18n.t("Roles")}
              description={i18n.t("Best one of its own, which sees only what the program needs.")}
              data={rolesIn(rights.data ?? [])}
              value={roles}
              onChange={setRoles}
              searchable
            />
            {strong && (
              <Alert color="orange">
                {i18n.t("With this role the program may do everything. Whoever steals its token may, too.")}
              </Alert>
            )}
            <Select
              label={i18n.t("Reaches the territories of")}
              data={(sites.data ?? []).map((s) => s.name)}
              value={site}
              onChange={setSite}
              clearable
            />
            <TagsInput
              label={i18n.t("Only from these addresses")}
              description={i18n.t("Such as 10.1.0.0/16. Empty: from any.")}
              value={addresses}
              onChange={setAddresses}
            />
            <NumberInput label={i18n.t("Works for so many days")} min={1} max={366} value={days} onChange={setDays} />
            {add.error && (
              <Alert color="red" role="alert">
                {add.error.message}
              </Alert>
            )}
            <Button type="submit" loading={add.isPending} disabled={name.trim() === "" || roles.length === 0}>
              {i18n.t("Make a token")}
            </Button>
          </Stack>
        </form>
      )}
    </Modal>
  );
}
