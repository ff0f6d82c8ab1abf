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
import { type Choice, forward, type Step } from "./options";

const colors = () => ({
  gray: i18n.t("grey"),
  red: i18n.t("red"),
  pink: i18n.t("pink"),
  grape: i18n.t("purple"),
  violet: i18n.t("violet"),
  indigo: i18n.t("indigo"),
  blue: i18n.t("blue"),
  cyan: i18n.t("light blue"),
  teal: i18n.t("blue-green"),
  green: i18n.t("green"),
  lime: i18n.t("light green"),
  yellow: i18n.t("yellow"),
  orange: i18n.t("orange"),
});

interface Props {
  choices: Choice[];
  onChoices: (choices: Choice[]) => void;
  steps?: Step[]; // undefined: every step is allowed
  onSteps?: (steps: Step[] | undefined) => void; // absent: there are none
  error?: string;
}

// Options edits what can be chosen in a field, and which step leads to which.
export function Options({ choices, onChoices, steps, onSteps, error }: Props) {
  const set = (key: string, part: Partial<Choice>) =>
    onChoices(choices.map((c) => (c.key === key ? { ...c, ...part } : c)));
  const up = (i: number) => {
    const next = [...choices];
    const [moved] = next.splice(i, 1);
    if (moved) next.splice(i - 1, 0, moved);
    onChoices(next);
  };
  return (
    <Stack gap="xs" component="fieldset" bd={0} p={0} m={0}>
      <Text component="legend" size="sm" fw={500}>
        {i18n.t("Choices")}
      </Text>
      {choices.map((c, i) => (
        <Group key={c.key} gap="xs" wrap="nowrap">
          <TextInput
            flex={1}
            aria-label={i18n.t("Choice {n}", { n: i + 1 })}
            value={c.label}
            onChange={(e) => set(c.key, { label: e.currentTarget.value })}
            autoFocus={c.value === "" && c.label === ""}
            maxLength={60}
          />
          <Select
            w={130}
            aria-label={i18n.t("Colour of {choice}", { choice: c.label || i + 1 })}
            data={Object.entries(colors()).map(([value, label]) => ({ value: value === "gray" ? "" : value, label }))}
            value={c.color}
            onChange={(color) => set(c.key, { color: color ?? "" })}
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
            onClick={() => up(i)}
          >
            ↑
          </ActionIcon>
          <ActionIcon
            variant="subtle"
            color="gray"
            aria-label={i18n.t("Take {choice} out", { choice: c.label })}
            onClick={() => onChoices(choices.filter((other) => other !== c))}
          >
            ✕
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
        {i18n.t("Add a choice")}
      </Button>
      {onSteps && choices.length > 1 && (
        <Switch
          label={i18n.t("Only some steps from one to another are allowed")}
          checked={steps !== undefined}
          onChange={(e) => onSteps(e.currentTarget.checked ? forward(choices) : undefined)}
        />
      )}
      {onSteps && steps && <Steps choices={choices} steps={steps} onSteps={onSteps} />}
    </Stack>
  );
}

function Steps(props: { choices: Choice[]; steps: Step[]; onSteps: (steps: Step[]) => void }) {
  const { choices, steps, onSteps } = props;
  const has = (from: Choice, to: Choice) => steps.some(([a, b]) => a === from.key && b === to.key);
  const turn = (from: Choice, to: Choice) =>
    onSteps(has(from, to) ? steps.filter(([a, b]) => a !== from.key || b !== to.key) : [...steps, [from.key, to.key]]);
  return (
    <Table.ScrollContainer minWidth={300} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
      <Table withColumnBorders aria-label={i18n.t("Allowed steps")}>
        <Table.Thead>
          <Table.Tr>
            <Table.Td>{i18n.t("from ↓ to →")}</Table.Td>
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
                      checked={has(from, to)}
                      onChange={() => turn(from, to)}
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
