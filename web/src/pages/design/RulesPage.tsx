import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack, Switch, Table, Text, Title } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useState } from "react";
import { queries, useSchema } from "../../api/hooks";
import { useRecords } from "../../api/lists";
import { change, tokenOf } from "../../api/records";
import type { Item } from "../../api/types";
import { HeadOffice, useHeadOffice } from "../../ui/HeadOffice";
import { RuleForm } from "./RuleForm";
import { ruleKinds } from "./rules";

// RulesPage lists what the business demands of its records.
export function RulesPage() {
  const changeable = useHeadOffice();
  const schema = useSchema();
  const rules = useRecords({ entity: "rule", filter: "", sort: "entity,name", fields: "" });
  const items = rules.data?.pages.flatMap((p) => p.items) ?? [];
  const [editing, setEditing] = useState<Item | "new">();
  const labelOf = (name: unknown) => schema.data?.entities.find((e) => e.name === name)?.label ?? String(name);
  const turn = async (rule: Item, active: boolean) => {
    try {
      await change("rule", rule.id, tokenOf(rule), { active });
      await queries.invalidateQueries({ queryKey: ["list", "rule"] });
    } catch (error) {
      notifications.show({ color: "red", message: (error as Error).message, autoClose: false });
    }
  };
  return (
    <Stack maw={1100}>
      <Group justify="space-between">
        <Title order={1}>{i18n.t("Business rules")}</Title>
        {changeable && <Button onClick={() => setEditing("new")}>{i18n.t("New rule")}</Button>}
      </Group>
      <HeadOffice />
      {rules.error && <Alert color="red">{rules.error.message}</Alert>}
      {rules.isSuccess && items.length === 0 && (
        <Text>{i18n.t("There is no rule yet. One could say that a sale that is won has an amount.")}</Text>
      )}
      {items.length > 0 && (
        <Table.ScrollContainer minWidth={640} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
          <Table verticalSpacing="xs" aria-label={i18n.t("Business rules")}>
            <Table.Thead>
              <Table.Tr>
                <Table.Th>{i18n.t("Rule")}</Table.Th>
                <Table.Th>{i18n.t("For")}</Table.Th>
                <Table.Th>{i18n.t("What it does")}</Table.Th>
                <Table.Th>{i18n.t("In force")}</Table.Th>
                {changeable && <Table.Td />}
              </Table.Tr>
            </Table.Thead>
            <Table.Tbody>
              {items.map((rule) => (
                <Table.Tr key={rule.id}>
                  <Table.Th scope="row">
                    {String(rule.name)}
                    <Text size="xs" fw={400}>
                      {String(rule.message ?? "")}
                    </Text>
                  </Table.Th>
                  <Table.Td>{labelOf(rule.entity)}</Table.Td>
                  <Table.Td>{ruleKinds().find((k) => k.value === rule.kind)?.label}</Table.Td>
                  <Table.Td>
                    <Switch
                      aria-label={i18n.t("{rule} is in force", { rule: String(rule.name) })}
                      checked={rule.active === true}
                      disabled={!changeable}
                      onChange={(e) => turn(rule, e.currentTarget.checked)}
                    />
                  </Table.Td>
                  {changeable && (
                    <Table.Td>
                      <Button
                        size="compact-sm"
                        variant="subtle"
                        aria-label={i18n.t("Change {rule}", { rule: String(rule.name) })}
                        onClick={() => setEditing(rule)}
                      >
                        {i18n.t("Change")}
                      </Button>
                    </Table.Td>
                  )}
                </Table.Tr>
              ))}
            </Table.Tbody>
          </Table>
        </Table.ScrollContainer>
      )}
      {editing && <RuleForm rule={editing === "new" ? undefined : editing} onClose={() => setEditing(undefined)} />}
    </Stack>
  );
}
