import { i18n } from "@lingui/core";
import { ActionIcon, Button, Checkbox, Group, Popover, ScrollArea, Stack, TextInput } from "@mantine/core";
import { useState } from "react";
import type { Field } from "../../api/types";
import { Icon, type IconName } from "../../ui/Icon";
import { fieldsByName, moveBefore } from "./columns";

interface Props {
  availableFields: Field[];
  visibleNames: string[];
  onChange: (names: string[]) => void;
  onReset: () => void;
}

// ColumnsMenu selects and reorders the columns.
export function ColumnsMenu({ availableFields, visibleNames, onChange, onReset }: Props) {
  const [text, setText] = useState("");
  const matchesSearch = (f: Field) => f.label.toLowerCase().includes(text.trim().toLowerCase());
  const hiddenFields = availableFields.filter((f) => !visibleNames.includes(f.name) && matchesSearch(f));
  const move = (name: string, offset: number) => {
    const index = visibleNames.indexOf(name);
    onChange(
      offset < 0
        ? moveBefore(visibleNames, name, visibleNames[index - 1])
        : moveBefore(visibleNames, name, visibleNames[index + 2]),
    );
  };
  return (
    <Popover position="bottom-end" shadow="md" trapFocus>
      <Popover.Target>
        <Button variant="default" size="xs">
          {i18n.t("Columns")}
        </Button>
      </Popover.Target>
      <Popover.Dropdown>
        <Stack gap="xs" w={290}>
          <TextInput
            size="xs"
            aria-label={i18n.t("Search fields")}
            placeholder={i18n.t("Search fields")}
            value={text}
            onChange={(e) => setText(e.currentTarget.value)}
          />
          <ScrollArea.Autosize mah={340} type="auto" offsetScrollbars>
            <Stack gap={6}>
              {fieldsByName(availableFields, visibleNames)
                .filter(matchesSearch)
                .map((f) => (
                  <Group key={f.name} justify="space-between" wrap="nowrap">
                    <Checkbox
                      size="xs"
                      label={f.label}
                      checked
                      disabled={visibleNames.length === 1}
                      onChange={() => onChange(visibleNames.filter((n) => n !== f.name))}
                    />
                    <ActionIcon.Group>
                      <MoveButton
                        name={i18n.t("Move {field} left", { field: f.label })}
                        icon="up"
                        disabled={f.name === visibleNames[0]}
                        onClick={() => move(f.name, -1)}
                      />
                      <MoveButton
                        name={i18n.t("Move {field} right", { field: f.label })}
                        icon="down"
                        disabled={f.name === visibleNames.at(-1)}
                        onClick={() => move(f.name, 1)}
                      />
                    </ActionIcon.Group>
                  </Group>
                ))}
              {hiddenFields.map((f) => (
                <Checkbox
                  key={f.name}
                  size="xs"
                  label={f.label}
                  checked={false}
                  onChange={() => onChange([...visibleNames, f.name])}
                />
              ))}
            </Stack>
          </ScrollArea.Autosize>
          <Button size="xs" variant="subtle" onClick={onReset}>
            {i18n.t("Reset to default")}
          </Button>
        </Stack>
      </Popover.Dropdown>
    </Popover>
  );
}

const MoveButton = ({
  name,
  icon,
  disabled,
  onClick,
}: {
  name: string;
  icon: IconName;
  disabled: boolean;
  onClick: () => void;
}) => (
  <ActionIcon size="sm" variant="subtle" color="gray" aria-label={name} disabled={disabled} onClick={onClick}>
    <Icon name={icon} size={14} />
  </ActionIcon>
);
