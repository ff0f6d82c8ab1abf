// A step is addressed by a path, as in the API: "2" is the second step, and "2.then.1" the first in its lane "then".
import type { Step } from "../../api/workflows";

export const lanes = ["then", "else"] as const;
type Lane = (typeof lanes)[number];

export const hasLanes = (step: Step) => step.type === "branch" || step.type === "approval";

export function stepAt(steps: Step[], path: string): Step | undefined {
  const [position, lane, ...rest] = path.split(".");
  const step = steps[Number(position) - 1];
  return lane ? stepAt(step?.[lane as Lane] ?? [], rest.join(".")) : step;
}

// spliceAt returns a copy of steps in which count steps at path are replaced by added.
export function spliceAt(steps: Step[], path: string, count: number, ...added: Step[]): Step[] {
  const [position, lane, ...rest] = path.split(".");
  const index = Number(position) - 1;
  if (!lane) return steps.toSpliced(index, count, ...added);
  const step = steps[index] as Step;
  return steps.with(index, { ...step, [lane]: spliceAt(step[lane as Lane] ?? [], rest.join("."), count, ...added) });
}

// pathTo finds a step by identity.
export function pathTo(steps: Step[], target: Step): string | undefined {
  for (const [i, step] of steps.entries()) {
    if (step === target) return `${i + 1}`;
    for (const lane of lanes) {
      const inner = pathTo(step[lane] ?? [], target);
      if (inner) return `${i + 1}.${lane}.${inner}`;
    }
  }
}

export const canMove = (from: string, to: string) => !to.startsWith(`${from}.`);

// moveStep moves a step in front of the one that is now at to, which may be one past the end of a lane.
export function moveStep(steps: Step[], from: string, to: string): Step[] {
  const step = stepAt(steps, from);
  if (!step || !canMove(from, to)) return steps;
  const placeholder = { ...step }; // keeps the paths valid until the step is inserted
  const inserted = spliceAt(spliceAt(steps, from, 1, placeholder), to, 0, step);
  return spliceAt(inserted, pathTo(inserted, placeholder) as string, 1);
}

// cardOf returns the card that the item of a validation error concerns: a step's path, "trigger", or "" for none.
export function cardOf(item: string): string {
  if (/^(trigger|entity)\b/.test(item)) return "trigger";
  return /^steps\.(\d+(?:\.(?:then|else)\.\d+)*)/.exec(item)?.[1] ?? "";
}

// nameFor derives a workflow's API name from its label.
export const nameFor = (label: string) =>
  label
    .normalize("NFD")
    .replace(/\p{M}/gu, "")
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, "-")
    .slice(0, 64)
    .replace(/^-|-$/g, "");
