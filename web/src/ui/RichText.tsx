import { Input, Skeleton } from "@mantine/core";
import { type ReactNode, Suspense } from "react";
import { lazy } from "./lazy";

const Editor = lazy(() => import("./RichTextEditor").then((m) => ({ default: m.RichTextEditor })));

export interface RichTextProps {
  label: string;
  hideLabel?: boolean; // only screen readers get the label
  value: string; // HTML, or "" if there is no text
  onChange: (html: string) => void;
  mergeFields?: { value: string; label: string }[]; // a value is a path, such as contact.first_name
  error?: ReactNode;
  minHeight?: number; // of the text, in pixels
  autoFocus?: boolean;
  disabled?: boolean;
}

// RichText is an input for formatted text. The editor loads when it is first shown.
export function RichText({ minHeight = 160, ...props }: RichTextProps) {
  return (
    <Input.Wrapper label={!props.hideLabel && props.label} labelElement="div" error={props.error}>
      <Suspense fallback={<Skeleton height={minHeight + 37} />}>
        <Editor minHeight={minHeight} {...props} />
      </Suspense>
    </Input.Wrapper>
  );
}
