import { i18n } from "@lingui/core";
import { Kbd, Modal, SimpleGrid, Switch, Table, Title } from "@mantine/core";
import { useSchema } from "../api/hooks";
import { pluralOf } from "../ui/labels";
import { jumps, useSingleKeys } from "./keys";
import { mod } from "./mod";

// KeySheet shows what each key does.
export function KeySheet({ onClose }: { onClose: () => void }) {
  const [on, setOn] = useSingleKeys();
  const schema = useSchema();
  const pages: Record<string, string> = {
    ...Object.fromEntries((schema.data?.entities ?? []).map((e) => [`/${e.name}`, pluralOf(e)])),
    "/": i18n.t("Today"),
    "/attention": i18n.t("Attention"),
    "/agenda": i18n.t("Calendar"),
    "/desk": i18n.t("Service desk"),
    "/fleet": i18n.t("Branches and lines"),
  };
  const everywhere: [string[], string][] = [
    [[mod, "K"], i18n.t("Find a record, a page or an action")],
    [["/"], i18n.t("The same")],
    [["c"], i18n.t("New record of this list")],
    [["?"], i18n.t("These keys")],
    [["Esc"], i18n.t("Close what is open, leave a field as it was")],
  ];
  const record: [string[], string][] = [
    [["Enter"], i18n.t("Save the field")],
    [[mod, "Enter"], i18n.t("Save the record")],
  ];
  const agenda: [string[], string][] = [
    [["1", "–", "4"], i18n.t("Day, week, month, list")],
    [["←", "→"], i18n.t("Earlier, later")],
    [["t"], i18n.t("Today")],
    [["Alt", "←"], i18n.t("Move the entry")],
  ];
  const list: [string[], string][] = [
    [["↑", "↓", "←", "→"], i18n.t("Go from cell to cell")],
    [["Home", "End"], i18n.t("First or last record")],
    [["Page ↑", "Page ↓"], i18n.t("A page up or down")],
    [["Enter"], i18n.t("Open the record, or change the value")],
  ];
  return (
    <Modal opened onClose={onClose} title={i18n.t("Keys")} size="lg">
      <SimpleGrid cols={{ base: 1, sm: 2 }} spacing="xl">
        <div>
          <Keys title={i18n.t("Everywhere")} rows={everywhere} />
          <Keys title={i18n.t("In a list")} rows={list} />
          <Keys title={i18n.t("In a record")} rows={record} />
          <Keys title={i18n.t("In the calendar")} rows={agenda} />
          <Switch
            mt="md"
            checked={on}
            onChange={(event) => setOn(event.currentTarget.checked)}
            label={i18n.t("Letters without {mod} do something", { mod })}
          />
        </div>
        <Keys
          title={i18n.t("Go to")}
          rows={Object.entries(jumps)
            .filter(([, to]) => pages[to])
            .map(([key, to]) => [["g", key], pages[to] ?? ""])}
        />
      </SimpleGrid>
    </Modal>
  );
}

function Keys({ title, rows }: { title: string; rows: [string[], string][] }) {
  return (
    <div>
      <Title order={3} mb={4}>
        {title}
      </Title>
      <Table withRowBorders={false} verticalSpacing={4} horizontalSpacing={0} mb="md">
        <Table.Tbody>
          {rows.map(([keys, what]) => (
            <Table.Tr key={keys.join()}>
              <Table.Th fw={400}>{what}</Table.Th>
              <Table.Td ta="right">
                {keys.map((k) => (
                  <Kbd key={k} ml={4}>
                    {k}
                  </Kbd>
                ))}
              </Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </div>
  );
}
