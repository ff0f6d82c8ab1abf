import { i18n } from "@lingui/core";
import { UnstyledButton } from "@mantine/core";
import { type ComponentProps, type KeyboardEvent, type PointerEvent, useState } from "react";
import type { Field } from "../../api/types";
import { Icon } from "../../ui/Icon";
import { isNumericField, minColumnWidth } from "./columns";
import classes from "./list.module.css";
import { directionOf, sortable } from "./sort";

interface Props {
  field: Field;
  label: string;
  width: number;
  sort: string;
  onSort: (name: string, keepOthers: boolean) => void;
  onWidth: (name: string, width: number) => void;
  onMove: (name: string, before: string) => void;
}

export function HeaderCell({ field, label, width, sort, onSort, onWidth, onMove }: Props) {
  const direction = directionOf(sort, field.name);
  const [dragProps, isDragOver] = useColumnDrag(field.name, onMove);
  return (
    <th
      scope="col"
      {...dragProps}
      style={{ width }}
      aria-sort={direction}
      className={[isNumericField(field) ? classes.number : "", isDragOver ? classes.over : ""].join(" ")}
    >
      <div className={classes.head}>
        {sortable(field) ? (
          <UnstyledButton
            className={classes.sort}
            onClick={(e) => onSort(field.name, e.shiftKey)}
            title={i18n.t("Sort by {field}. Hold Shift to add it to the current sort.", { field: field.label })}
          >
            {label} {direction !== "none" && <Icon name={direction === "ascending" ? "up" : "down"} size={12} />}
          </UnstyledButton>
        ) : (
          <span className={classes.sort}>{label}</span>
        )}
        <ResizeHandle field={field} width={width} onWidth={onWidth} />
      </div>
    </th>
  );
}

const columnDragType = "application/x-tradepost-column";

// useColumnDrag returns the props that let a column be dragged in front of another. The columns menu is the
// keyboard alternative. It uses the browser's own events, because the drag library would exceed a list's size budget.
function useColumnDrag(name: string, onMove: Props["onMove"]) {
  const [isDragOver, setDragOver] = useState(false);
  const props: ComponentProps<"th"> = {
    draggable: true,
    onDragStart: (event) => event.dataTransfer.setData(columnDragType, name),
    onDragOver: (event) => {
      if (!event.dataTransfer.types.includes(columnDragType)) return;
      event.preventDefault();
      setDragOver(true);
    },
    onDragLeave: () => setDragOver(false),
    onDrop: (event) => {
      setDragOver(false);
      const moved = event.dataTransfer.getData(columnDragType);
      if (moved && moved !== name) onMove(moved, name);
    },
  };
  return [props, isDragOver] as const;
}

const resizeStep = 20; // pixels per key press

function ResizeHandle({ field, width, onWidth }: Pick<Props, "field" | "width" | "onWidth">) {
  const resize = (to: number) => onWidth(field.name, Math.max(minColumnWidth, Math.round(to)));
  const startResize = (event: PointerEvent<HTMLElement>) => {
    event.preventDefault(); // or the browser starts to drag the column
    const startX = event.clientX;
    const handle = event.currentTarget;
    handle.setPointerCapture(event.pointerId);
    handle.onpointermove = (e) => resize(width + e.clientX - startX);
    handle.onpointerup = () => {
      handle.onpointermove = null;
    };
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const delta = { ArrowLeft: -resizeStep, ArrowRight: resizeStep }[event.key];
    if (!delta) return;
    event.preventDefault();
    resize(width + delta);
  };
  return (
    <hr
      className={classes.grip}
      aria-orientation="vertical"
      aria-label={i18n.t("Width of {field}", { field: field.label })}
      aria-valuenow={width}
      aria-valuemin={minColumnWidth}
      tabIndex={0}
      onPointerDown={startResize}
      onKeyDown={onKeyDown}
    />
  );
}
