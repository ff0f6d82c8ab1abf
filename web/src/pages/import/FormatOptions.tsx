import { i18n } from "@lingui/core";
import { Select, TextInput } from "@mantine/core";
import type { FileProfile } from "../../api/imports";
import type { Field } from "../../api/types";
import { dateOrderLabels, decimalLabels } from "./labels";
import type { ImportSettings } from "./settings";

interface Props {
  setup: ImportSettings;
  onChange: (setup: ImportSettings) => void;
}

interface FormatSelectProps extends Props {
  setting: "dates" | "decimals" | "percentages" | "encoding" | "delimiter";
  label: string;
  description?: string;
  options: Record<string, string>; // label by value
  ambiguous?: boolean;
}

// FormatSelect chooses a setting that the server otherwise detects.
function FormatSelect({ setup, onChange, setting, label, description, options, ambiguous }: FormatSelectProps) {
  return (
    <Select
      label={label}
      description={description}
      error={ambiguous && !setup[setting] && i18n.t("The format could not be detected. Select one.")}
      data={[
        { value: "", label: i18n.t("Detect from the file") },
        ...Object.entries(options).map(([value, label]) => ({ value, label })),
      ]}
      value={setup[setting] ?? ""}
      allowDeselect={false}
      onChange={(value) => onChange({ ...setup, [setting]: value ?? "" })}
    />
  );
}

// TextFileOptions holds the settings that are needed to split a text file into cells.
export function TextFileOptions(props: Props) {
  return (
    <>
      <FormatSelect
        {...props}
        setting="encoding"
        label={i18n.t("File encoding")}
        description={i18n.t("Select a different encoding if characters look wrong.")}
        options={{
          "utf-8": "UTF-8",
          "windows-1252": i18n.t("Western European"),
          "windows-1250": i18n.t("Central European"),
          "windows-1251": i18n.t("Cyrillic"),
          "windows-1253": i18n.t("Greek"),
          macintosh: i18n.t("Mac OS Roman"),
          ...Object.fromEntries(otherEncodings.map((name) => [name, name])),
        }}
      />
      <FormatSelect
        {...props}
        setting="delimiter"
        label={i18n.t("Column delimiter")}
        options={{ ",": i18n.t("Comma"), ";": i18n.t("Semicolon"), tab: i18n.t("Tab"), "|": i18n.t("Vertical bar") }}
      />
    </>
  );
}

const otherEncodings = [
  ...["UTF-16LE", "UTF-16BE", "ISO-8859-2", "ISO-8859-15", "IBM437", "IBM850", "KOI8-R"],
  ...["windows-874", "windows-1254", "windows-1255", "windows-1256", "windows-1257", "windows-1258"],
  ...["Shift_JIS", "GB18030", "Big5", "EUC-KR"],
];

// FormatOptions holds the settings that decide what the values of the mapped fields mean.
export function FormatOptions({ fields, profile, ...props }: Props & { fields: Field[]; profile: FileProfile }) {
  const { setup, onChange } = props;
  const has = (...kinds: Field["kind"][]) => fields.some((f) => kinds.includes(f.kind));
  return (
    <>
      {fields.some((f) => f.money) && (
        <TextInput
          label={i18n.t("Currency")}
          description={i18n.t("Used for amounts without a currency, and for symbols such as $.")}
          placeholder="EUR"
          maxLength={3}
          value={setup.currency}
          onChange={(e) => onChange({ ...setup, currency: e.currentTarget.value.toUpperCase() })}
        />
      )}
      {has("date", "instant") && (
        <FormatSelect
          {...props}
          setting="dates"
          label={i18n.t("Date format")}
          ambiguous={profile.dates_ambiguous}
          options={dateOrderLabels()}
        />
      )}
      {has("instant") && (
        <Select
          label={i18n.t("Time zone")}
          description={i18n.t("Used for times without a UTC offset.")}
          data={[...new Set(["UTC", ...Intl.supportedValuesOf("timeZone")])]}
          placeholder={profile.zone}
          value={setup.zone || null}
          searchable
          onChange={(zone) => onChange({ ...setup, zone: zone ?? "" })}
        />
      )}
      {has("decimal", "integer") && (
        <FormatSelect
          {...props}
          setting="decimals"
          label={i18n.t("Decimal separator")}
          ambiguous={profile.decimals_ambiguous}
          options={decimalLabels()}
        />
      )}
      {fields.some((f) => f.kind === "decimal" && !f.money) && (
        <FormatSelect
          {...props}
          setting="percentages"
          label={i18n.t("Format of percentages")}
          ambiguous={profile.percentages_ambiguous}
          options={{ percent: i18n.t("Percent: 15 means 15%"), fraction: i18n.t("Fraction: 0.15 means 15%") }}
        />
      )}
    </>
  );
}
