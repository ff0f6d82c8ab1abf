import { i18n } from "@lingui/core";
import { Select } from "@mantine/core";
import type { Field } from "../../api/types";
import type { Look } from "./look";

type Shape = Pick<Look, "board" | "sums">;

interface Props {
  fields: Field[];
  look: Shape;
  onChange: (shape: Shape) => void;
}

const groupable = (field: Field) => ["choice", "bool", "link"].includes(field.kind);

// ShownAs chooses between a table, boards, maps and sums.
export function ShownAs({ fields, look, onChange }: Props) {
  const choices = fields.filter((f) => f.kind === "choice");
  const places = fields.filter((f) => f.kind === "address");
  const groups = fields.filter(groupable);
  if (groups.length + places.length === 0) return null;
  return (
    <Select
      size="xs"
      w={190}
      aria-label={i18n.t("Shown as")}
      data={[
        { value: "/", label: i18n.t("Table") },
        ...choices.map((f) => ({ value: `${f.name}/`, label: i18n.t("Board by {field}", { field: f.label }) })),
        ...places.map((f) => ({ value: `${f.name}/`, label: i18n.t("Map by {field}", { field: f.label }) })),
        ...groups.map((f) => ({ value: `/${f.name}`, label: i18n.t("Sums by {field}", { field: f.label }) })),
      ]}
      value={`${look.board}/${look.sums}`}
      allowDeselect={false}
      onChange={(to) => {
        const [board = "", sums = ""] = (to ?? "/").split("/");
        onChange({ board, sums });
      }}
    />
  );
}
