import { type KeyboardEvent, type RefObject, useEffect, useRef } from "react";

interface Place {
  row: number; // index of the record
  cell: number;
}

// stepped is where a key leads from a cell of a list of so many records, of which some fit the screen.
export function stepped(key: string, { row, cell }: Place, count: number, screen: number): Place | undefined {
  const to = (next: number) => ({ row: Math.min(Math.max(next, 0), count - 1), cell });
  switch (key) {
    case "ArrowUp":
      return to(row - 1);
    case "ArrowDown":
      return to(row + 1);
    case "PageUp":
      return to(row - screen);
    case "PageDown":
      return to(row + screen);
    case "Home":
      return to(0);
    case "End":
      return to(count - 1);
    case "ArrowLeft":
      return { row, cell: cell - 1 };
    case "ArrowRight":
      return { row, cell: cell + 1 };
    default:
      return undefined;
  }
}

// useRowKeys moves the focus through the cells of a table of which only some rows are drawn.
export function useRowKeys(
  table: RefObject<HTMLElement | null>,
  count: number,
  screen: number, // rows
  reveal: (row: number) => void,
) {
  const wanted = useRef<Place>(undefined);
  const follow = () => {
    const place = wanted.current;
    const row = place && table.current?.querySelector<HTMLTableRowElement>(`tr[aria-rowindex="${place.row + 2}"]`);
    if (!row) return;
    const cell = row.cells[row.ariaBusy ? 0 : place.cell];
    const inside = cell?.hasAttribute("tabindex") ? cell : cell?.querySelector<HTMLElement>("a, input");
    inside?.focus({ preventScroll: true });
    if (!row.ariaBusy) wanted.current = undefined; // else the record is still to come
  };
  useEffect(follow); // the row may be drawn only now
  return (event: KeyboardEvent<HTMLElement>) => {
    const from = event.target as HTMLElement;
    const cell = from.closest("td");
    const row = cell?.closest("tr");
    const typing = from.matches("input:not([type=checkbox]), textarea, [role=combobox]");
    if (!cell || !row?.ariaRowIndex || typing || event.ctrlKey || event.altKey || event.metaKey) return;
    if (!event.currentTarget.contains(from)) return; // it is in a form above the table
    const place = wanted.current ?? { row: Number(row.ariaRowIndex) - 2, cell: cell.cellIndex };
    const next = stepped(event.key, place, count, screen);
    if (!next || next.cell < 0) return;
    event.preventDefault();
    wanted.current = next;
    if (next.row !== place.row) reveal(next.row);
    follow();
  };
}
