import { i18n } from "@lingui/core";
import { Select } from "@mantine/core";
import type { Field } from "../../api/types";
import type { ListParams } from "./params";

type ViewTypeParams = Pick<ListParams, "board" | "group">;

interface Props {
  fields: Field[];
  params: ViewTypeParams;
  onChange: (viewType: ViewTypeParams) => void;
}

const groupable = (field: Field) => ["choice", "bool", "link"].includes(field.kind);

// ViewTypeSelect switches between the table, board, map and grouped views.
export function ViewTypeSelect({ fields, params, onChange }: Props) {
  const choiceFields = fields.filter((f) => f.kind === "choice");
  const addressFields = fields.filter((f) => f.kind === "address");
  const groupableFields = fields.filter(groupable);
  if (groupableFields.length + addressFields.length === 0) return null;
  return (
    <Select
      size="xs"
      w={176}
      aria-label={i18n.t("View as")}
      data={[
        { value: "/", label: i18n.t("Table") },
        ...choiceFields.map((f) => ({ value: `${f.name}/`, label: i18n.t("Board by {field}", { field: f.label }) })),
        ...addressFields.map((f) => ({ value: `${f.name}/`, label: i18n.t("Map by {field}", { field: f.label }) })),
        ...groupableFields.map((f) => ({
          value: `/${f.name}`,
          label: i18n.t("Group by {field}", { field: f.label }),
        })),
      ]}
      value={`${params.board}/${params.group}`}
      allowDeselect={false}
      onChange={(to) => {
        const [board = "", group = ""] = (to ?? "/").split("/");
        onChange({ board, group });
      }}
    />
  );
}
