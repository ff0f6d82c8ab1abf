import { TextInput, type TextInputProps } from "@mantine/core";
import { useState } from "react";

// formulaOption is the value of the option that shows a FormulaInput. No field can have this name.
export const formulaOption = "=";

interface Props extends Omit<TextInputProps, "onChange"> {
  value: string;
  onChange: (text: string) => void;
}

// FormulaInput edits a part of a report's text. It reports a change on Enter or when it loses focus, because
// an incomplete part, such as one with an open parenthesis, changes how the rest is read.
export function FormulaInput({ value, onChange, ...props }: Props) {
  const [draft, setDraft] = useState<string>();
  const commit = () => {
    if (draft !== undefined && draft !== value) onChange(draft.trim());
    setDraft(undefined);
  };
  return (
    <TextInput
      {...props}
      spellCheck={false}
      value={draft ?? value}
      onChange={(e) => setDraft(e.currentTarget.value)}
      onBlur={commit}
      onKeyDown={(e) => e.key === "Enter" && commit()}
      styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)" } }}
    />
  );
}
