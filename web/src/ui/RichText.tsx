import { i18n } from "@lingui/core";
import { Button, Input, Paper, Skeleton, Textarea } from "@mantine/core";
import { type ReactNode, Suspense, useState } from "react";
import { lazy } from "./lazy";
import { hasDesign, MailFrame } from "./MailFrame";

const Editor = lazy(() => import("./RichTextEditor").then((m) => ({ default: m.RichTextEditor })));

export interface RichTextProps {
  label: string;
  hideLabel?: boolean; // only screen readers get the label
  value: string; // HTML, or "" if there is no text
  onChange: (html: string) => void;
  mergeFields?: { value: string; label: string }[]; // a value is a path, such as contact.first_name
  images?: boolean; // accept images; see extractImages
  error?: ReactNode;
  minHeight?: number; // of the text, in pixels
  autoFocus?: boolean;
  disabled?: boolean;
  isTemplate?: boolean; // offers the HTML source, and loads remote images
}

// RichText is an input for formatted text. The editor loads when it is first shown. It would drop the design of an
// HTML template, so such text is edited in place in a frame.
export function RichText({ minHeight = 160, isTemplate, ...props }: RichTextProps) {
  const { label, value, onChange, disabled } = props;
  const [showSource, setShowSource] = useState(false);
  const designed = hasDesign(value);
  return (
    <Input.Wrapper label={!props.hideLabel && label} labelElement="div" error={props.error}>
      {showSource ? (
        <Textarea
          aria-label={label}
          rows={16}
          spellCheck={false}
          styles={{ input: { fontFamily: "monospace" } }}
          value={value}
          readOnly={disabled}
          onChange={(e) => onChange(e.currentTarget.value)}
        />
      ) : designed ? (
        <Paper withBorder style={{ overflow: "hidden" }}>
          <MailFrame title={label} html={value} remote={isTemplate} onChange={disabled ? undefined : onChange} />
        </Paper>
      ) : (
        <Suspense fallback={<Skeleton height={minHeight + 37} />}>
          <Editor minHeight={minHeight} {...props} />
        </Suspense>
      )}
      {(isTemplate || designed || showSource) && (
        <Button variant="subtle" size="compact-xs" mt={4} onClick={() => setShowSource(!showSource)}>
          {showSource ? i18n.t("Hide HTML") : i18n.t("Show HTML")}
        </Button>
      )}
    </Input.Wrapper>
  );
}
