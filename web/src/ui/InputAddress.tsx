import { i18n } from "@lingui/core";
import { Fieldset, SimpleGrid, Text, Textarea, TextInput } from "@mantine/core";
import type { Address } from "../api/types";

interface Props {
  legend: string;
  value: Address;
  onChange: (value: Address) => void;
  error?: string;
  focus?: boolean;
}

export function InputAddress({ legend, value, onChange, error, focus }: Props) {
  const partInput = (name: keyof Address, label: string) => (
    <TextInput
      label={label}
      autoComplete="off"
      value={value[name] ?? ""}
      onChange={(e) => onChange({ ...value, [name]: e.currentTarget.value })}
    />
  );
  return (
    <Fieldset legend={legend} p="sm">
      <Textarea
        label={i18n.t("Street")}
        autosize
        autoFocus={focus}
        autoComplete="off"
        value={value.street ?? ""}
        onChange={(e) => onChange({ ...value, street: e.currentTarget.value })}
      />
      <SimpleGrid cols={2} spacing="sm" verticalSpacing={4} mt={4}>
        {partInput("postal_code", i18n.t("Postal code"))}
        {partInput("city", i18n.t("City"))}
        {partInput("state", i18n.t("State or region"))}
        {partInput("country", i18n.t("Country"))}
      </SimpleGrid>
      {error && (
        <Text c="red" size="sm" role="alert">
          {error}
        </Text>
      )}
    </Fieldset>
  );
}
