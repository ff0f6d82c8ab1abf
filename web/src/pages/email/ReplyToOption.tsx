import { i18n } from "@lingui/core";
import { Checkbox } from "@mantine/core";

export interface ReplyToChoice {
  address: string;
  checked: boolean;
  onChange: (checked: boolean) => void;
}

// ReplyToOption lets the user answer an email at its Reply-To address instead of its sender's.
export function ReplyToOption({ address, checked, onChange }: ReplyToChoice) {
  return (
    <Checkbox
      size="xs"
      label={i18n.t("Send to the Reply-To address instead: {address}", { address })}
      checked={checked}
      onChange={(e) => onChange(e.currentTarget.checked)}
    />
  );
}
