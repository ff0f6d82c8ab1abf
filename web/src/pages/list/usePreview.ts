import { useCallback, useEffect, useRef, useState } from "react";
import type { Rows } from "../../api/rows";

// usePreview holds the row that is previewed. It follows the record and not the position, so that an edit elsewhere
// does not swap the record under a user who is typing a note. It closes when list changes.
export function usePreview(rows: Rows, list: string | undefined) {
  const [state, setState] = useState<{ list?: string; index: number; id?: string }>();
  const latest = useRef({ rows, list });
  latest.current = { rows, list };
  const open = useCallback((index?: number) => {
    const { rows, list } = latest.current;
    setState(index === undefined ? undefined : { list, index, id: rows.items.get(index)?.id });
  }, []);
  const loadedID = state && !state.id ? rows.items.get(state.index)?.id : undefined;
  useEffect(() => {
    if (loadedID) setState((old) => old && { ...old, id: loadedID });
  }, [loadedID]);
  if (state && state.list !== list) setState(undefined);
  if (!state || state.list !== list) return [undefined, open] as const;
  const [index = state.index] = [...rows.items].find(([, item]) => item.id === state.id) ?? [];
  return [{ index, id: state.id }, open] as const;
}
