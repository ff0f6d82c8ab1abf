import { i18n } from "@lingui/core";
import { MultiSelect, Select, SimpleGrid } from "@mantine/core";
import { rolesIn, usePermissions } from "../../api/permissions";
import { useSites } from "../../api/sites";
import { InputLookup } from "../../ui/InputLookup";
import { RoleSelect } from "./RoleSelect";

export interface UserAccess {
  roles: string[];
  site: string;
  signInSites: string[];
  team: string;
}

// AccessFields edits a user's roles, sites and team.
export function AccessFields(props: { value: UserAccess; onChange: (value: UserAccess) => void; disabled?: boolean }) {
  const { value, onChange, disabled } = props;
  const permissions = usePermissions();
  const sites = useSites();
  const otherSites = (sites.data ?? []).map((s) => s.name).filter((name) => name !== value.site);
  const roles = rolesIn(permissions.data ?? []).filter((role) => role !== "customer");
  return (
    <SimpleGrid cols={{ base: 1, sm: 2 }}>
      <RoleSelect
        roles={roles}
        value={value.roles}
        onChange={(roles) => onChange({ ...value, roles })}
        disabled={disabled}
      />
      <Select
        label={i18n.t("Site")}
        data={[...new Set([...(sites.data ?? []).map((s) => s.name), ...(value.site ? [value.site] : [])])]}
        value={value.site || null}
        onChange={(site) => onChange({ ...value, site: site ?? "" })}
        disabled={disabled}
        searchable
        clearable
      />
      <MultiSelect
        label={i18n.t("Other sign-in sites")}
        data={[...new Set([...otherSites, ...value.signInSites])]}
        value={value.signInSites}
        onChange={(signInSites) => onChange({ ...value, signInSites })}
        disabled={disabled}
        searchable
        nothingFoundMessage={i18n.t("No results")}
      />
      <InputLookup
        label={i18n.t("Team")}
        lookup="team.name"
        description={i18n.t("Add teams under Settings > Teams.")}
        inputWrapperOrder={["label", "input", "description"]}
        value={value.team}
        onChange={(team) => onChange({ ...value, team })}
        disabled={disabled}
      />
    </SimpleGrid>
  );
}
