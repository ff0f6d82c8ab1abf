import { useEffect, useEffectEvent, useRef } from "react";

// useEcho is for an input whose text goes into the address and comes back late, as value. It calls onOther only
// for a value from elsewhere, such as the back button. It returns how to send a text, if that is a new one.
export function useEcho(value: string, send: (text: string) => void, onOther: (value: string) => void) {
  const known = useRef([value]); // the present one, then those that are on their way
  const other = useEffectEvent(onOther);
  useEffect(() => {
    const at = known.current.indexOf(value);
    known.current = at < 0 ? [value] : known.current.slice(at);
    if (at < 0) other(value);
  }, [value]);
  return (text: string) => {
    if (text === known.current.at(-1)) return;
    known.current.push(text);
    send(text);
  };
}
