import { useEffect, useEffectEvent, useRef, useState } from "react";
import { Problem } from "../../api/client";
import { notifySaveError } from "../../ui/notifySaveError";

// A Lookup fetches values and puts them in a form. It must not replace anything that the user has entered since.
type Lookup = () => Promise<unknown>;

// RunLookup runs a lookup and shows its error. The promise never rejects.
export type RunLookup = (lookup: Lookup) => Promise<void>;

// useLookups delays saving a form until its lookups have finished. A failed lookup cancels the save. If the node was
// unreachable, it runs again before the next one.
export function useLookups(save: () => unknown) {
  const [running, setRunning] = useState(0);
  const [waiting, setWaiting] = useState(false);
  const unanswered = useRef<Lookup[]>([]);
  const run: RunLookup = async (lookup) => {
    setRunning((n) => n + 1);
    try {
      await lookup();
    } catch (error) {
      if (error instanceof Problem && error.code === "unreachable") unanswered.current.push(lookup);
      setWaiting(false);
      notifySaveError(error as Error);
    }
    setRunning((n) => n - 1);
  };
  const requestSave = () => {
    for (const lookup of unanswered.current.splice(0)) run(lookup);
    setWaiting(true);
  };
  const saveLatest = useEffectEvent(save);
  useEffect(() => {
    if (!waiting || running > 0) return;
    setWaiting(false);
    saveLatest();
  }, [waiting, running]);
  return { run, requestSave, waiting };
}
