import { draggable, dropTargetForElements } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { i18n } from "@lingui/core";
import { UnstyledButton } from "@mantine/core";
import { type KeyboardEvent, type PointerEvent, useEffect, useRef, useState } from "react";
import type { Field } from "../../api/types";
import { isNumericField, minColumnWidth } from "./columns";
import classes from "./list.module.css";
import { directionOf, sortable } from "./sort";

interface Props {
  field: Field;
  width: number;
  sort: string;
  onSort: (name: string, keepOthers: boolean) => void;
  onWidth: (name: string, width: number) => void;
  onMove: (name: string, before: string) => void;
}

export function HeaderCell({ field, width, sort, onSort, onWidth, onMove }: Props) {
  const direction = directionOf(sort, field.name);
  const [head, isDragOver] = useColumnDrag(field.name, onMove);
  const arrow = { ascending: " ▲", descending: " ▼", none: "" }[direction];
  return (
    <th
      scope="col"
      ref={head}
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
            {field.label}
            <span aria-hidden>{arrow}</span>
          </UnstyledButton>
        ) : (
          <span className={classes.sort} style={{ lineHeight: "2.5rem" }}>
            {field.label}
          </span>
        )}
        <ResizeHandle field={field} width={width} onWidth={onWidth} />
      </div>
    </th>
  );
}

// useColumnDrag lets a column be dragged in front of another. The columns menu is the keyboard
// alternative.
function useColumnDrag(name: string, onMove: Props["onMove"]) {
  const head = useRef<HTMLTableCellElement>(null);
  const [isDragOver, setDragOver] = useState(false);
  const onMoveRef = useRef(onMove);
  onMoveRef.current = onMove;
  useEffect(() => {
    const element = head.current;
    if (!element) return;
    const isOtherColumn = (data: Record<string | symbol, unknown>) =>
      typeof data.column === "string" && data.column !== name;
    const cleanups = [
      draggable({
        element,
        getInitialData: () => ({ column: name }),
        canDrag: ({ input }) => !document.elementFromPoint(input.clientX, input.clientY)?.closest("hr"),
      }),
      dropTargetForElements({
        element,
        canDrop: ({ source }) => isOtherColumn(source.data),
        onDragEnter: () => setDragOver(true),
        onDragLeave: () => setDragOver(false),
        onDrop: ({ source }) => {
          setDragOver(false);
          onMoveRef.current(String(source.data.column), name);
        },
      }),
    ];
    return () => {
      for (const cleanup of cleanups) cleanup();
    };
  }, [name]);
  return [head, isDragOver] as const;
}

const resizeStep = 20; // pixels per key press

function ResizeHandle({ field, width, onWidth }: Pick<Props, "field" | "width" | "onWidth">) {
  const resize = (to: number) => onWidth(field.name, Math.max(minColumnWidth, Math.round(to)));
  const startResize = (event: PointerEvent<HTMLElement>) => {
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
