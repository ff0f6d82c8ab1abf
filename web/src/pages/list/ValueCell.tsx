import { Popover } from "@mantine/core";
import { type KeyboardEvent, Suspense, useRef, useState } from "react";
import { waiting } from "../../api/records";
import type { Field, Item } from "../../api/types";
import { lazy } from "../../ui/lazy";
import { Saved } from "../../ui/Saved";
import { Cell } from "./Cell";
import { changeable, isNumber } from "./columns";
import classes from "./list.module.css";

const CellForm = lazy(() => import("./CellForm").then((m) => ({ default: m.CellForm })));

interface Props {
  entity: string;
  field: Field;
  item: Item;
}

// ValueCell shows a value, and changes it after a double click, or Enter.
export function ValueCell({ entity, field, item }: Props) {
  const cell = useRef<HTMLTableCellElement>(null);
  const [editing, setEditing] = useState(false);
  const editable = changeable(field);
  const press = (event: KeyboardEvent) => {
    if (event.target !== cell.current || (event.key !== "Enter" && event.key !== "F2")) return;
    event.preventDefault();
    setEditing(editable);
  };
  const close = () => {
    setEditing(false);
    cell.current?.focus();
  };
  const shown = <Cell field={field} item={item} />;
  return (
    <td
      ref={cell}
      tabIndex={-1}
      className={isNumber(field) ? classes.number : undefined}
      onDoubleClick={() => setEditing(editable)}
      onKeyDown={press}
    >
      {waiting(item)?.has(field.id) && <Saved />}
      {editing ? (
        <Popover
          opened
          onClose={close}
          position="bottom-start"
          shadow="lg"
          trapFocus
          closeOnClickOutside={false}
          width={300}
        >
          <Popover.Target>
            <span>{shown}</span>
          </Popover.Target>
          <Popover.Dropdown onDoubleClick={(e) => e.stopPropagation()}>
            <Suspense>
              <CellForm entity={entity} field={field} item={item} onClose={close} />
            </Suspense>
          </Popover.Dropdown>
        </Popover>
      ) : (
        shown
      )}
    </td>
  );
}
