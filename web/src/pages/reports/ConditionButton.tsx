import { i18n } from "@lingui/core";
import { Button, Group, Modal, Skeleton } from "@mantine/core";
import { Suspense, useState } from "react";
import type { Field } from "../../api/types";
import { lazy } from "../../ui/lazy";

export const FilterPanel = lazy(() => import("../../ui/filter/FilterPanel").then((m) => ({ default: m.FilterPanel })));

interface Props {
  entity: string;
  fields: Field[];
  condition?: string;
  onChange: (condition: string) => void;
}

// ConditionButton shows and edits the filter of one metric.
export function ConditionButton({ entity, fields, condition = "", onChange }: Props) {
  const [draft, setDraft] = useState<string>();
  const close = () => setDraft(undefined);
  return (
    <>
      <Button
        size="compact-xs"
        maw={220}
        title={condition}
        variant={condition ? "light" : "subtle"}
        onClick={() => setDraft(condition)}
      >
        {condition || i18n.t("Only if…")}
      </Button>
      {draft !== undefined && (
        <Modal opened onClose={close} size="xl" title={i18n.t("Records included in this metric")}>
          <Suspense fallback={<Skeleton height={120} />}>
            <FilterPanel entity={entity} fields={fields} filter={draft} delay={0} onChange={setDraft} />
          </Suspense>
          <Group justify="flex-end" mt="md">
            <Button
              onClick={() => {
                onChange(draft.trim());
                close();
              }}
            >
              {i18n.t("Apply")}
            </Button>
          </Group>
        </Modal>
      )}
    </>
  );
}
