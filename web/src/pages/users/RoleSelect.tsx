import { i18n } from "@lingui/core";
import { MultiSelect, type MultiSelectProps } from "@mantine/core";
import { roleDescription, roleLabel } from "../roles/labels";

// RoleSelect chooses among the given roles.
export function RoleSelect({ roles, ...props }: MultiSelectProps & { roles: string[]; value: string[] }) {
  return (
    <MultiSelect
      label={i18n.t("Roles")}
      data={[...new Set([...roles, ...props.value])].map((role) => ({ value: role, label: roleLabel(role) }))}
      renderOption={({ option }) => `${option.label} – ${roleDescription(option.value)}`}
      hidePickedOptions
      description={props.value.map(roleDescription).join("; ")}
      inputWrapperOrder={["label", "input", "description"]}
      searchable
      nothingFoundMessage={i18n.t("No results")}
      {...props}
    />
  );
}
