import { useEffect, useEffectEvent, useRef } from "react";

// useUrlSync keeps an input in sync with a URL parameter. value is the parameter's current text, and send
// writes a text to the URL. Call the returned function with the input's text; it calls send if the text
// has changed. When value changes for any other reason, such as the back button, onExternalChange receives
// it.
export function useUrlSync(value: string, send: (text: string) => void, onExternalChange: (value: string) => void) {
  const expected = useRef([value]); // the current value, then the sent texts that the URL does not reflect yet
  const notifyExternal = useEffectEvent(onExternalChange);
  useEffect(() => {
    const index = expected.current.indexOf(value);
    expected.current = index < 0 ? [value] : expected.current.slice(index);
    if (index < 0) notifyExternal(value);
  }, [value]);
  return (text: string) => {
    if (text === expected.current.at(-1)) return;
    expected.current.push(text);
    send(text);
  };
}
