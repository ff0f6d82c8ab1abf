import { combine } from "@atlaskit/pragmatic-drag-and-drop/combine";
import { draggable, dropTargetForElements } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { i18n } from "@lingui/core";
import { ActionIcon, Group, Paper, Stack, Text, VisuallyHidden } from "@mantine/core";
import { useEffect, useRef, useState } from "react";
import { Icon } from "../../ui/Icon";
import { moveByOne, moveTo, type Section } from "./arrange";
import css from "./design.module.css";

interface Props {
  sections: Section[];
  onSectionsChange: (sections: Section[]) => void;
  labels: Map<string, string>;
  renderHeader?: (section: Section) => React.ReactNode; // renders a custom section header
  readOnly: boolean; // disables reordering
}

// SectionArranger lets the user move items within and between sections, by dragging or with arrow buttons.
export function SectionArranger({ sections, onSectionsChange, labels, renderHeader, readOnly }: Props) {
  const [announcement, setAnnouncement] = useState("");
  const move = (next: Section[], name: string) => {
    onSectionsChange(next);
    const section = next.find((s) => s.names.includes(name));
    const n = (section?.names.indexOf(name) ?? 0) + 1;
    setAnnouncement(
      i18n.t("{name} moved to position {n} in {part}", { name: labels.get(name), n, part: section?.label }),
    );
  };
  return (
    <Stack gap="sm">
      {sections.map((section) => (
        <DropTarget
          key={section.key}
          disabled={readOnly}
          onDrop={(name) => move(moveTo(sections, name, section.key), name)}
        >
          <Paper withBorder p="xs" component="section" aria-label={section.label}>
            {renderHeader?.(section) ?? (
              <Text size="sm" fw={600}>
                {section.label}
              </Text>
            )}
            <ul className={css.names}>
              {section.names.map((name) => (
                <DropTarget
                  key={name}
                  disabled={readOnly}
                  name={name}
                  onDrop={(dropped) => move(moveTo(sections, dropped, section.key, name), dropped)}
                >
                  <li className={css.name}>
                    <Text size="sm" flex={1} truncate>
                      {labels.get(name) ?? name}
                    </Text>
                    {!readOnly && (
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
                            onClick={() => move(moveByOne(sections, name, down), name)}
                          >
                            <Icon name={down ? "down" : "up"} size={14} />
                          </ActionIcon>
                        ))}
                      </Group>
                    )}
                  </li>
                </DropTarget>
              ))}
            </ul>
          </Paper>
        </DropTarget>
      ))}
      <VisuallyHidden role="status">{announcement}</VisuallyHidden>
    </Stack>
  );
}

// DropTarget accepts dropped items. If name is set, it can also be dragged, as the item with that name.
function DropTarget(props: {
  name?: string;
  disabled: boolean;
  onDrop: (name: string) => void;
  children: React.ReactNode;
}) {
  const { name, disabled } = props;
  const elementRef = useRef<HTMLDivElement>(null);
  const [isDragOver, setIsDragOver] = useState(false);
  const onDropRef = useRef(props.onDrop);
  onDropRef.current = props.onDrop;
  useEffect(() => {
    const element = elementRef.current;
    if (!element || disabled) return;
    return combine(
      name ? draggable({ element, getInitialData: () => ({ name }) }) : () => {},
      dropTargetForElements({
        element,
        canDrop: ({ source }) => typeof source.data.name === "string",
        onDropTargetChange: ({ location, self }) =>
          setIsDragOver(location.current.dropTargets[0]?.element === self.element),
        onDragLeave: () => setIsDragOver(false),
        onDrop: ({ source, location, self }) => {
          setIsDragOver(false);
          if (location.current.dropTargets[0]?.element === self.element) onDropRef.current(String(source.data.name));
        },
      }),
    );
  }, [name, disabled]);
  return (
    <div ref={elementRef} className={isDragOver ? css.over : undefined} role="presentation">
      {props.children}
    </div>
  );
}
