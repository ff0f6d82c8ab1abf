import { i18n } from "@lingui/core";
import { ActionIcon, TextInput, type TextInputProps } from "@mantine/core";
import { useRef, useState } from "react";
import { datePattern, invalidDateMessage, isIsoDate, parseDateText, toDateText } from "./dateText";
import { Icon } from "./Icon";
import css from "./parts.module.css";

interface Props extends Omit<TextInputProps, "value" | "onChange"> {
  value: string; // YYYY-MM-DD, YYYY-MM-DDTHH:MM in local time, or ""
  withTime?: boolean;
  onChange: (value: string) => void;
  onInvalidText?: (text: string) => void; // called instead of onChange, for a form that keeps and validates drafts
}

// DateInput edits a date in the format of the user's region, whereas a native date input follows the browser's. Only
// the calendar is the browser's. Invalid text keeps the form from being submitted.
export function DateInput({ value, withTime = false, onChange, onInvalidText, error, ...rest }: Props) {
  const picker = useRef<HTMLInputElement>(null);
  const [typed, setTyped] = useState<{ text: string; value: string }>();
  const [typing, setTyping] = useState(false);
  const text = typed && (typing || typed.value === value) ? typed.text : toDateText(value);
  const problem = parseDateText(text, withTime) === undefined ? invalidDateMessage(withTime) : "";
  const type = (next: string) => {
    const parsed = parseDateText(next, withTime);
    setTyped({ text: next, value: parsed ?? value });
    setTyping(true);
    if (parsed === undefined) onInvalidText?.(next);
    else onChange(parsed);
  };
  const stopTyping = () => {
    setTyping(false);
    if (!problem || onInvalidText) setTyped(undefined);
  };
  return (
    <TextInput
      {...rest}
      ref={(input) => input?.setCustomValidity(problem)}
      autoComplete="off"
      placeholder={datePattern(withTime)}
      value={text}
      error={error || (!typing && problem) || undefined}
      onChange={(e) => type(e.currentTarget.value)}
      onKeyDown={(e) => e.key === "Enter" && stopTyping()}
      onBlur={stopTyping}
      rightSection={
        <>
          <input
            ref={picker}
            type={withTime ? "datetime-local" : "date"}
            className={css.datePicker}
            value={isIsoDate(value, withTime) ? value : ""}
            onChange={(e) => {
              setTyped(undefined);
              onChange(e.currentTarget.value);
            }}
          />
          <ActionIcon
            variant="subtle"
            color="gray"
            tabIndex={-1}
            aria-label={i18n.t("Pick a day")}
            onClick={() => picker.current?.showPicker()}
          >
            <Icon name="calendar" />
          </ActionIcon>
        </>
      }
    />
  );
}
