import { i18n } from "@lingui/core";
import { Kbd, Modal, SimpleGrid, Switch, Table, Title } from "@mantine/core";
import { useSchema } from "../api/hooks";
import { pluralOf } from "../ui/labels";
import { modifierKey } from "./modifierKey";
import { goToKeys, useSingleKeysEnabled } from "./shortcuts";

// ShortcutsDialog lists the keyboard shortcuts.
export function ShortcutsDialog({ onClose }: { onClose: () => void }) {
  const [enabled, setEnabled] = useSingleKeysEnabled();
  const schema = useSchema();
  const pageLabels: Record<string, string> = {
    ...Object.fromEntries((schema.data?.entities ?? []).map((e) => [`/${e.name}`, pluralOf(e)])),
    "/": i18n.t("Home"),
    "/reviews": i18n.t("Needs review"),
    "/agenda": i18n.t("Calendar"),
    "/desk": i18n.t("Help desk"),
    "/fleet": i18n.t("Sync status"),
  };
  const generalShortcuts: [string[], string][] = [
    [[modifierKey, "K"], i18n.t("Search records, pages, and actions")],
    [["/"], i18n.t("Search")],
    [["c"], i18n.t("Create a record in this list")],
    [["?"], i18n.t("Show keyboard shortcuts")],
    [["Esc"], i18n.t("Close a dialog or cancel editing")],
  ];
  const recordShortcuts: [string[], string][] = [
    [["Enter"], i18n.t("Save field")],
    [[modifierKey, "Enter"], i18n.t("Save record")],
  ];
  const calendarShortcuts: [string[], string][] = [
    [["1", "–", "4"], i18n.t("Day, week, month, list")],
    [["←", "→"], i18n.t("Previous or next period")],
    [["t"], i18n.t("Today")],
    [["Alt", "←"], i18n.t("Move event")],
  ];
  const listShortcuts: [string[], string][] = [
    [["↑", "↓", "←", "→"], i18n.t("Move between cells")],
    [["Home", "End"], i18n.t("First or last record")],
    [["Page ↑", "Page ↓"], i18n.t("Scroll one page")],
    [["Enter"], i18n.t("Open record or edit cell")],
  ];
  return (
    <Modal opened onClose={onClose} title={i18n.t("Keyboard shortcuts")} size="lg">
      <SimpleGrid cols={{ base: 1, sm: 2 }} spacing="xl">
        <div>
          <ShortcutTable title={i18n.t("General")} rows={generalShortcuts} />
          <ShortcutTable title={i18n.t("Lists")} rows={listShortcuts} />
          <ShortcutTable title={i18n.t("Records")} rows={recordShortcuts} />
          <ShortcutTable title={i18n.t("Calendar")} rows={calendarShortcuts} />
          <Switch
            mt="md"
            checked={enabled}
            onChange={(event) => setEnabled(event.currentTarget.checked)}
            label={i18n.t("Enable single-key shortcuts")}
          />
        </div>
        <ShortcutTable
          title={i18n.t("Go to")}
          rows={Object.entries(goToKeys)
            .filter(([, to]) => pageLabels[to])
            .map(([key, to]) => [["g", key], pageLabels[to] ?? ""])}
        />
      </SimpleGrid>
    </Modal>
  );
}

function ShortcutTable({ title, rows }: { title: string; rows: [string[], string][] }) {
  return (
    <div>
      <Title order={3} mb={4}>
        {title}
      </Title>
      <Table withRowBorders={false} verticalSpacing={4} horizontalSpacing={0} mb="md">
        <Table.Tbody>
          {rows.map(([keys, description]) => (
            <Table.Tr key={keys.join()}>
              <Table.Th fw={400}>{description}</Table.Th>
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
