import { expect, test } from "vitest";
import type { Step } from "../../api/workflows";
import { cardOf, moveStep, nameFor } from "./steps";

const [a, b]: [Step, Step] = [{ type: "wait" }, { type: "notify" }];
const branch = (...steps: Step[]): Step => ({ type: "branch", else: steps });

test("moves a step within a lane and between lanes, but not into itself", () => {
  const steps = [a, branch(b)];
  expect(moveStep(steps, "1", "3")).toEqual([branch(b), a]);
  expect(moveStep(steps, "1", "2.else.2")).toEqual([branch(b, a)]);
  expect(moveStep(steps, "2.else.1", "1")).toEqual([b, a, branch()]);
  expect(moveStep(steps, "2", "2.else.1")).toEqual([a, branch(b)]);
});

test("finds the card of a validation error", () => {
  const items = ["name", "steps", "entity", "trigger.cron", "steps.12", "steps.2.then", "steps.2.then.1.set.amount"];
  expect(items.map(cardOf)).toEqual(["", "", "trigger", "trigger", "12", "2", "2.then.1"]);
});

test("derives a valid name from a label", () => {
  expect(nameFor(" Schváliť zľavu (20 %)")).toBe("schvalit-zlavu-20");
});
