import { i18n } from "@lingui/core";
import { VisuallyHidden } from "@mantine/core";
import { useEffect, useRef } from "react";
import css from "./StepBar.module.css";

// A Step is one stage in the progress of an opportunity or a document.
export interface Step {
  label: string;
  state: "done" | "partly" | "open";
  current?: boolean;
  onClick?: () => void;
}

// StepBar shows progress through a sequence of steps. If they do not fit, it scrolls to the current one.
export function StepBar({ label, steps }: { label: string; steps: Step[] }) {
  const list = useRef<HTMLOListElement>(null);
  const current = steps.findIndex((step) => step.current);
  useEffect(() => {
    const step = list.current?.children[current] as HTMLElement | undefined;
    if (step) list.current?.scrollTo(step.offsetLeft - (list.current.clientWidth - step.offsetWidth) / 2, 0);
  }, [current]);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the list
    <ol ref={list} className={css.steps} aria-label={label} tabIndex={0}>
      {steps.map((step) => {
        const text = step.state === "partly" ? `${step.label} (${i18n.t("partial")})` : step.label;
        return (
          <li key={step.label} data-state={step.state} aria-current={step.current ? "step" : undefined} title={text}>
            {step.onClick ? (
              <button type="button" onClick={step.onClick}>
                {text}
              </button>
            ) : (
              <span>{text}</span>
            )}
            {step.state === "done" && <VisuallyHidden>{` (${i18n.t("Done")})`}</VisuallyHidden>}
          </li>
        );
      })}
    </ol>
  );
}
