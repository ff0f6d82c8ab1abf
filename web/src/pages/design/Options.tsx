import { i18n } from "@lingui/core";
import {
  ActionIcon,
  Badge,
  Button,
  Checkbox,
  Group,
  Select,
  Stack,
  Switch,
  Table,
  Text,
  TextInput,
} from "@mantine/core";
import { Icon } from "../../ui/Icon";
import { type Choice, forwardTransitions, type Transition } from "./options";

const colorLabels = () => ({
  gray: i18n.t("Gray"),
  red: i18n.t("Red"),
  pink: i18n.t("Pink"),
  grape: i18n.t("Purple"),
  violet: i18n.t("Violet"),
  indigo: i18n.t("Indigo"),
  blue: i18n.t("Blue"),
  cyan: i18n.t("Cyan"),
  teal: i18n.t("Teal"),
  green: i18n.t("Green"),
  lime: i18n.t("Lime"),
  yellow: i18n.t("Yellow"),
  orange: i18n.t("Orange"),
});

interface Props {
  choices: Choice[];
  onChoices: (choices: Choice[]) => void;
  transitions?: Transition[]; // undefined allows all transitions
  onTransitions?: (transitions: Transition[] | undefined) => void; // omitted if the field does not support transitions
  error?: string;
}

// OptionsEditor edits a choice field's options and the allowed transitions between them.
export function OptionsEditor({ choices, onChoices, transitions, onTransitions, error }: Props) {
  const updateChoice = (key: string, patch: Partial<Choice>) =>
    onChoices(choices.map((c) => (c.key === key ? { ...c, ...patch } : c)));
  const moveUp = (i: number) => {
    const next = [...choices];
    const [moved] = next.splice(i, 1);
    if (moved) next.splice(i - 1, 0, moved);
    onChoices(next);
  };
  return (
    <Stack gap="xs" component="fieldset" bd={0} p={0} m={0}>
      <Text component="legend" size="sm" fw={500}>
        {i18n.t("Options")}
      </Text>
      {choices.map((c, i) => (
        <Group key={c.key} gap="xs" wrap="nowrap">
          <TextInput
            flex={1}
            aria-label={i18n.t("Option {n}", { n: i + 1 })}
            value={c.label}
            onChange={(e) => updateChoice(c.key, { label: e.currentTarget.value })}
            autoFocus={c.value === "" && c.label === ""}
            maxLength={60}
          />
          <Select
            w={130}
            aria-label={i18n.t("Color for {choice}", { choice: c.label || i + 1 })}
            data={Object.entries(colorLabels()).map(([value, label]) => ({
              value: value === "gray" ? "" : value,
              label,
            }))}
            value={c.color}
            onChange={(color) => updateChoice(c.key, { color: color ?? "" })}
            allowDeselect={false}
            renderOption={({ option }) => (
              <Badge variant="light" color={option.value || "gray"} tt="none">
                {option.label}
              </Badge>
            )}
          />
          <ActionIcon
            variant="subtle"
            color="gray"
            disabled={i === 0}
            aria-label={i18n.t("Move {choice} up", { choice: c.label })}
            onClick={() => moveUp(i)}
          >
            <Icon name="up" size={14} />
          </ActionIcon>
          <ActionIcon
            variant="subtle"
            color="gray"
            aria-label={i18n.t("Remove {choice}", { choice: c.label })}
            onClick={() => onChoices(choices.filter((other) => other !== c))}
          >
            <Icon name="close" size={14} />
          </ActionIcon>
        </Group>
      ))}
      {error && (
        <Text size="sm" c="red" role="alert">
          {error}
        </Text>
      )}
      <Button
        variant="light"
        size="xs"
        style={{ alignSelf: "flex-start" }}
        onClick={() => onChoices([...choices, { key: `new ${Date.now()}`, value: "", label: "", color: "" }])}
      >
        {i18n.t("Add option")}
      </Button>
      {onTransitions && choices.length > 1 && (
        <Switch
          label={i18n.t("Restrict transitions between options")}
          checked={transitions !== undefined}
          onChange={(e) => onTransitions(e.currentTarget.checked ? forwardTransitions(choices) : undefined)}
        />
      )}
      {onTransitions && transitions && (
        <TransitionMatrix choices={choices} transitions={transitions} onTransitions={onTransitions} />
      )}
    </Stack>
  );
}

function TransitionMatrix(props: {
  choices: Choice[];
  transitions: Transition[];
  onTransitions: (transitions: Transition[]) => void;
}) {
  const { choices, transitions, onTransitions } = props;
  const isAllowed = (from: Choice, to: Choice) => transitions.some(([a, b]) => a === from.key && b === to.key);
  const toggle = (from: Choice, to: Choice) =>
    onTransitions(
      isAllowed(from, to)
        ? transitions.filter(([a, b]) => a !== from.key || b !== to.key)
        : [...transitions, [from.key, to.key]],
    );
  return (
    <Table.ScrollContainer minWidth={300} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
      <Table withColumnBorders aria-label={i18n.t("Allowed transitions")}>
        <Table.Thead>
          <Table.Tr>
            <Table.Td>{i18n.t("From ↓ To →")}</Table.Td>
            {choices.map((to) => (
              <Table.Th key={to.key}>{to.label}</Table.Th>
            ))}
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {choices.map((from) => (
            <Table.Tr key={from.key}>
              <Table.Th scope="row">{from.label}</Table.Th>
              {choices.map((to) => (
                <Table.Td key={to.key}>
                  {from !== to && (
                    <Checkbox
                      aria-label={i18n.t("From {from} to {to}", { from: from.label, to: to.label })}
                      checked={isAllowed(from, to)}
                      onChange={() => toggle(from, to)}
                    />
                  )}
                </Table.Td>
              ))}
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Table.ScrollContainer>
  );
}
