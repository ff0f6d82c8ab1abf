import { i18n } from "@lingui/core";
import { TextInput } from "@mantine/core";
import type { Money } from "../api/types";

interface Props {
  label?: string;
  "aria-label"?: string;
  error?: string;
  withAsterisk?: boolean;
  autoFocus?: boolean;
  name: string;
  value: Money;
  onChange: (value: Money) => void;
}

export function InputMoney({ value, onChange, ...common }: Props) {
  return (
    <TextInput
      {...common}
      inputMode="decimal"
      autoComplete="off"
      value={value.amount}
      onChange={(e) => onChange({ ...value, amount: e.currentTarget.value })}
      rightSectionWidth={80}
      rightSection={
        <TextInput
          aria-label={i18n.t("Currency for {field}", { field: common.label ?? common["aria-label"] ?? "" })}
          variant="unstyled"
          size="sm"
          w={68}
          maxLength={3}
          placeholder={i18n.t("Currency")}
          value={value.currency}
          onChange={(e) => onChange({ ...value, currency: e.currentTarget.value.toUpperCase() })}
        />
      }
    />
  );
}
