import { combine } from "@atlaskit/pragmatic-drag-and-drop/combine";
import { draggable, dropTargetForElements } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { i18n } from "@lingui/core";
import { ActionIcon, Group, Paper, Stack, Text, VisuallyHidden } from "@mantine/core";
import { useEffect, useRef, useState } from "react";
import { type Part, placed, stepped } from "./arrange";
import css from "./design.module.css";

interface Props {
  parts: Part[];
  onParts: (parts: Part[]) => void;
  labels: Map<string, string>;
  head?: (part: Part) => React.ReactNode; // beside the name of a part
  fixed: boolean; // nothing can be moved
}

// Arrange lets somebody drag names between parts, or move them by the arrows beside them.
export function Arrange({ parts, onParts, labels, head, fixed }: Props) {
  const [said, setSaid] = useState("");
  const move = (next: Part[], name: string) => {
    onParts(next);
    const part = next.find((p) => p.names.includes(name));
    const n = (part?.names.indexOf(name) ?? 0) + 1;
    setSaid(i18n.t("{name} is number {n} in {part}", { name: labels.get(name), n, part: part?.label }));
  };
  return (
    <Stack gap="sm">
      {parts.map((part) => (
        <Target key={part.key} disabled={fixed} onDrop={(name) => move(placed(parts, name, part.key), name)}>
          <Paper withBorder p="xs" component="section" aria-label={part.label}>
            {head?.(part) ?? (
              <Text size="sm" fw={600}>
                {part.label}
              </Text>
            )}
            <ul className={css.names}>
              {part.names.map((name) => (
                <Target
                  key={name}
                  disabled={fixed}
                  name={name}
                  onDrop={(other) => move(placed(parts, other, part.key, name), other)}
                >
                  <li className={css.name}>
                    <Text size="sm" flex={1} truncate>
                      {labels.get(name) ?? name}
                    </Text>
                    {!fixed && (
                      <Group gap={0} wrap="nowrap">
                        {[false, true].map((down) => (
                          <ActionIcon
                            key={String(down)}
                            variant="subtle"
                            color="gray"
                            size="sm"
                            aria-label={
                              down
                                ? i18n.t("Move {name} down", { name: labels.get(name) })
                                : i18n.t("Move {name} up", { name: labels.get(name) })
                            }
                            onClick={() => move(stepped(parts, name, down), name)}
                          >
                            {down ? "↓" : "↑"}
                          </ActionIcon>
                        ))}
                      </Group>
                    )}
                  </li>
                </Target>
              ))}
            </ul>
          </Paper>
        </Target>
      ))}
      <VisuallyHidden role="status">{said}</VisuallyHidden>
    </Stack>
  );
}

// Target takes what is dropped on it; with a name it can be dragged itself.
function Target(props: {
  name?: string;
  disabled: boolean;
  onDrop: (name: string) => void;
  children: React.ReactNode;
}) {
  const { name, disabled } = props;
  const box = useRef<HTMLDivElement>(null);
  const [over, setOver] = useState(false);
  const drop = useRef(props.onDrop);
  drop.current = props.onDrop;
  useEffect(() => {
    const element = box.current;
    if (!element || disabled) return;
    return combine(
      name ? draggable({ element, getInitialData: () => ({ name }) }) : () => {},
      dropTargetForElements({
        element,
        canDrop: ({ source }) => typeof source.data.name === "string",
        onDropTargetChange: ({ location, self }) => setOver(location.current.dropTargets[0]?.element === self.element),
        onDragLeave: () => setOver(false),
        onDrop: ({ source, location, self }) => {
          setOver(false);
          if (location.current.dropTargets[0]?.element === self.element) drop.current(String(source.data.name));
        },
      }),
    );
  }, [name, disabled]);
  return (
    <div ref={box} className={over ? css.over : undefined} role="presentation">
      {props.children}
    </div>
  );
}
