import { i18n } from "@lingui/core";
import { CloseButton } from "@mantine/core";
import { useFilterPaths } from "../../ui/filter/allPaths";
import { FilterPhrase } from "../../ui/filter/FilterPhrase";
import { type Condition, formatFilter, type Group, parseFilter } from "../../ui/filter/filter";
import classes from "./list.module.css";

interface Props {
  entity: string;
  filter: string;
  onChange: (filter: string) => void;
  onEdit: () => void;
}

// FilterChips shows each condition of a filter as a chip that can be removed. A filter that the builder cannot
// represent is one chip.
export function FilterChips({ entity, filter, onChange, onEdit }: Props) {
  const fields = useFilterPaths(entity);
  const fieldOf = (name: string) => fields.find((f) => f.name === name);
  const kindOf = (name: string) => fieldOf(name)?.kind;
  const parsed = parseFilter(filter, kindOf);
  const parts: (Condition | Group | undefined)[] = parsed?.join === "&&" ? parsed.parts : [parsed];
  const without = (i: number) =>
    parsed?.join === "&&" ? formatFilter({ ...parsed, parts: parsed.parts.toSpliced(i, 1) }, kindOf) : "";
  return (
    <ul className={classes.chips} aria-label={i18n.t("Active filters")}>
      {parts.map((part, i) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: chips have no state, and equal conditions may repeat
        <li key={i}>
          <button type="button" onClick={onEdit} title={filter}>
            {part ? <FilterPhrase fields={fields} part={part} /> : i18n.t("Advanced condition")}
          </button>
          <CloseButton
            size={24}
            iconSize={14}
            aria-label={i18n.t("Remove condition")}
            onClick={() => onChange(without(i))}
          />
        </li>
      ))}
    </ul>
  );
}
