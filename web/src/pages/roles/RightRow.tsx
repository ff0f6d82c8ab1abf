import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, Modal, MultiSelect, NativeSelect, Stack, Table } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { actions, every, type Level, levels, type Right } from "../../api/rights";
import type { Entity } from "../../api/types";
import classes from "./roles.module.css";
import { actionLabel, levelLabel } from "./words";

interface Props {
  right: Right;
  name: string;
  entity?: Entity;
  disabled?: boolean;
  onChange: (right: Right) => void;
  onRemove: () => void;
}

// RightRow lets an administrator say how far a role reaches for one entity.
export function RightRow({ right, name, entity, disabled, onChange, onRemove }: Props) {
  const [open, dialog] = useDisclosure();
  const count = right.hidden.length + right.fixed.length + right.only.length;
  const special = count > 0 ? i18n.t("{n} special", { n: count }) : i18n.t("all");
  const fields = (entity?.fields ?? []).map((f) => ({ value: f.name, label: f.label }));
  return (
    <Table.Tr>
      <Table.Th scope="row">
        <Group gap={4} wrap="nowrap" justify="space-between">
          {name}
          {right.entity !== every && !disabled && (
            <CloseButton
              size="sm"
              aria-label={i18n.t("{name}: as everything else", { name })}
              title={i18n.t("{name}: as everything else", { name })}
              onClick={onRemove}
            />
          )}
        </Group>
      </Table.Th>
      {actions.map((action) => (
        <Table.Td key={action} px={4}>
          <NativeSelect
            size="xs"
            aria-label={`${name}: ${actionLabel(action)}`}
            disabled={disabled}
            value={right[action]}
            data-level={right[action]}
            classNames={{ input: classes.level }}
            onChange={(e) => onChange({ ...right, [action]: e.currentTarget.value as Level })}
            data={levels.map((level) => ({ value: level, label: levelLabel(level) }))}
          />
        </Table.Td>
      ))}
      <Table.Td>
        {entity && (
          <Button
            size="compact-sm"
            variant={count > 0 ? "light" : "subtle"}
            onClick={dialog.open}
            aria-label={`${special}: ${i18n.t("Fields of {name}", { name })}`}
          >
            {special}
          </Button>
        )}
        <Modal opened={open} onClose={dialog.close} title={i18n.t("Fields of {name}", { name })}>
          <Stack>
            <MultiSelect
              data-autofocus
              label={i18n.t("Does not see")}
              description={i18n.t("For this role it is as if these fields did not exist.")}
              data={fields}
              value={right.hidden}
              disabled={disabled}
              searchable
              onChange={(hidden) => onChange({ ...right, hidden })}
            />
            <MultiSelect
              label={i18n.t("Sees and does not change")}
              data={fields}
              value={right.fixed}
              disabled={disabled}
              searchable
              onChange={(fixed) => onChange({ ...right, fixed })}
            />
            <MultiSelect
              label={i18n.t("Sees only these")}
              description={i18n.t("Empty: all that are not hidden, also those that are made later.")}
              data={fields}
              value={right.only}
              disabled={disabled}
              searchable
              onChange={(only) => onChange({ ...right, only })}
            />
            <Button onClick={dialog.close}>{i18n.t("Done")}</Button>
          </Stack>
        </Modal>
      </Table.Td>
    </Table.Tr>
  );
}
