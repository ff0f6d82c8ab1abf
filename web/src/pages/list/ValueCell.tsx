import { Popover } from "@mantine/core";
import { type KeyboardEvent, Suspense, useRef, useState } from "react";
import { fetchItem } from "../../api/hooks";
import { pendingFieldIds } from "../../api/records";
import type { Field, Item } from "../../api/types";
import { FieldValue } from "../../ui/FieldValue";
import { isLockedValue } from "../../ui/issued";
import { lazy } from "../../ui/lazy";
import { SyncIndicator } from "../../ui/SyncIndicator";
import { isEditable, isNumericField } from "./columns";
import classes from "./list.module.css";

const CellForm = lazy(() => import("./CellForm").then((m) => ({ default: m.CellForm })));

interface Props {
  entity: string;
  field: Field;
  item: Item;
}

// ValueCell shows a value and opens an inline editor on double-click, Enter or F2.
export function ValueCell({ entity, field, item }: Props) {
  const cell = useRef<HTMLTableCellElement>(null);
  const [editing, setEditing] = useState(false);
  const edit = async () => {
    if (!isEditable(field)) return;
    // If the document cannot be loaded, the server still refuses to change a locked value.
    const locked = await isLockedValue(fetchItem, entity, item.id, field.name).catch(() => false);
    setEditing(!locked);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.target !== cell.current || (event.key !== "Enter" && event.key !== "F2")) return;
    event.preventDefault();
    edit();
  };
  const close = () => {
    setEditing(false);
    cell.current?.focus();
  };
  const content = <FieldValue field={field} item={item} />;
  return (
    <td
      ref={cell}
      tabIndex={-1}
      className={isNumericField(field) ? classes.number : undefined}
      onDoubleClick={edit}
      onKeyDown={onKeyDown}
    >
      {pendingFieldIds(item)?.has(field.id) && <SyncIndicator />}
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
            <span>{content}</span>
          </Popover.Target>
          <Popover.Dropdown onDoubleClick={(e) => e.stopPropagation()}>
            <Suspense>
              <CellForm entity={entity} field={field} item={item} onClose={close} />
            </Suspense>
          </Popover.Dropdown>
        </Popover>
      ) : (
        content
      )}
    </td>
  );
}
