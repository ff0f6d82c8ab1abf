import { i18n } from "@lingui/core";
import { NativeSelect } from "@mantine/core";
import { formatRate, useSettings } from "../taxes/settings";

interface Props {
  label: string;
  cell: string;
  names: string[];
  line: Record<string, unknown>;
  error?: string;
  onChoose: (name: string) => void; // "" for none
}

// TaxCell picks a line's tax rate by name. A percentage without a name, as for an exempt customer, is shown as it is.
export function TaxCell({ label, cell, names, line, error, onChoose }: Props) {
  const rates = useSettings("tax_rate").data;
  const options = names.map((name) => {
    const percent = (name === line.tax_code && line.tax_rate) || rates?.find((rate) => rate.name === name)?.rate;
    return { value: name, label: percent ? `${name} (${formatRate(percent)})` : name };
  });
  const unnamed = { value: "", label: !line.tax_code && line.tax_rate ? formatRate(line.tax_rate) : i18n.t("No tax") };
  return (
    <NativeSelect
      size="xs"
      aria-label={label}
      data-cell={cell}
      data={[unnamed, ...options]}
      value={String(line.tax_code ?? "")}
      error={error}
      onChange={(e) => onChoose(e.currentTarget.value)}
    />
  );
}
