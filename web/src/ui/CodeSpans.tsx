import { Code } from "@mantine/core";

// CodeSpans shows a text from the server, with the parts between backticks as code.
export const CodeSpans = ({ text }: { text: string }) =>
  [...text.matchAll(/`([^`]+)`|[^`]+|`/g)].map((m) => (m[1] ? <Code key={m.index}>{m[1]}</Code> : m[0]));
