import { i18n } from "@lingui/core";
import { Button, NativeSelect } from "@mantine/core";
import { Suspense, useState } from "react";
import { useEntity, useSchema } from "../../api/hooks";
import { pathsOf } from "../../ui/filter/paths";
import { modelLabel } from "../../ui/filter/segments";
import { Icon } from "../../ui/Icon";
import { lazy } from "../../ui/lazy";
import { useModels } from "./models";
import { sourceOptions } from "./source";

const FilterPanel = lazy(() => import("../../ui/filter/FilterPanel").then((m) => ({ default: m.FilterPanel })));

interface Props {
  value: string;
  onChange: (value: string) => void;
}

// Choice is a setting with a few options, which map values to labels.
export const Choice = ({ options, onChange, ...props }: Props & { label: string; options: Record<string, string> }) => (
  <NativeSelect
    {...props}
    size="xs"
    data={Object.entries(options).map(([value, label]) => ({ value, label }))}
    onChange={(e) => onChange(e.currentTarget.value)}
  />
);

// SourceChoice selects orders or invoices. It is hidden unless the user can read both.
export function SourceChoice(props: Props) {
  const readsBoth = [useEntity("order"), useEntity("invoice")].every(Boolean);
  return readsBoth && <Choice {...props} label={i18n.t("Based on")} options={sourceOptions()} />;
}

// ModelChoice selects a saved model of one of the kinds. It is hidden if there is none.
export function ModelChoice({ kinds, ...props }: Props & { kinds: string[] }) {
  const { data } = useModels();
  const names =
    data?.items.filter((m) => m.fit && kinds.includes(m.kind)).map((m) => [m.name, modelLabel(m.name)]) ?? [];
  return (
    names.length > 0 && (
      <Choice {...props} label={i18n.t("Saved model")} options={{ "": i18n.t("None"), ...Object.fromEntries(names) }} />
    )
  );
}

// FilterSetting is a button that opens the filter builder. It goes last in Settings.
export function FilterSetting({ entity, value, onChange }: Props & { entity: string }) {
  const [opened, setOpened] = useState(value !== "");
  const schema = useSchema().data;
  const definition = useEntity(entity);
  return (
    <>
      <Button
        size="xs"
        variant={value ? "light" : "default"}
        leftSection={<Icon name="funnel" />}
        aria-expanded={opened}
        onClick={() => setOpened(!opened)}
      >
        {i18n.t("Filter")}
      </Button>
      {opened && schema && definition && (
        <div style={{ width: "100%" }}>
          <Suspense>
            <FilterPanel
              key={entity}
              entity={entity}
              fields={pathsOf(schema, definition)}
              filter={value}
              onChange={onChange}
            />
          </Suspense>
        </div>
      )}
    </>
  );
}
