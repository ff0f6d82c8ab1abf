import { type KeyboardEvent, type RefObject, useEffect, useRef } from "react";

interface CellPosition {
  row: number; // index of the record
  cell: number;
}

// nextCell returns the cell that a key moves to. count is the total number of rows, and pageSize is the
// number of visible rows.
function nextCell(key: string, { row, cell }: CellPosition, count: number, pageSize: number): CellPosition | undefined {
  const atRow = (next: number) => ({ row: Math.min(Math.max(next, 0), count - 1), cell });
  switch (key) {
    case "ArrowUp":
      return atRow(row - 1);
    case "ArrowDown":
      return atRow(row + 1);
    case "PageUp":
      return atRow(row - pageSize);
    case "PageDown":
      return atRow(row + pageSize);
    case "Home":
      return atRow(0);
    case "End":
      return atRow(count - 1);
    case "ArrowLeft":
      return { row, cell: cell - 1 };
    case "ArrowRight":
      return { row, cell: cell + 1 };
    default:
      return undefined;
  }
}

// useCellNavigation provides keyboard navigation between the cells of a virtualized table.
export function useCellNavigation(
  table: RefObject<HTMLElement | null>,
  count: number,
  pageSize: number, // visible rows
  scrollToRow: (row: number) => void,
) {
  const pendingFocus = useRef<CellPosition>(undefined);
  const focusPendingCell = () => {
    const position = pendingFocus.current;
    const row =
      position && table.current?.querySelector<HTMLTableRowElement>(`tr[aria-rowindex="${position.row + 2}"]`);
    if (!row) return;
    const cell = row.cells[row.ariaBusy ? 0 : position.cell];
    const focusable = cell?.hasAttribute("tabindex") ? cell : cell?.querySelector<HTMLElement>("a, input");
    focusable?.focus({ preventScroll: true });
    if (!row.ariaBusy) pendingFocus.current = undefined; // a loading row is focused again once its record arrives
  };
  useEffect(focusPendingCell); // retry after each render, because the target row may not have existed yet
  return (event: KeyboardEvent<HTMLElement>) => {
    const target = event.target as HTMLElement;
    const cell = target.closest("td");
    const row = cell?.closest("tr");
    const typing = target.matches("input:not([type=checkbox]), textarea, [role=combobox]");
    if (!cell || !row?.ariaRowIndex || typing || event.ctrlKey || event.altKey || event.metaKey) return;
    if (!event.currentTarget.contains(target)) return; // the event came from a popover form
    const position = pendingFocus.current ?? { row: Number(row.ariaRowIndex) - 2, cell: cell.cellIndex };
    const next = nextCell(event.key, position, count, pageSize);
    if (!next || next.cell < 0) return;
    event.preventDefault();
    pendingFocus.current = next;
    if (next.row !== position.row) scrollToRow(next.row);
    focusPendingCell();
  };
}
