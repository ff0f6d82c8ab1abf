import { i18n } from "@lingui/core";
import { Button, Stack, Switch, Table, Text } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useState } from "react";
import { queryClient, useSchema } from "../../api/hooks";
import { useRecords } from "../../api/lists";
import { etagOf, updateRecord } from "../../api/records";
import type { Item } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { PageHeader } from "../../ui/Panel";
import { RuleForm } from "./RuleForm";
import { ruleKinds } from "./rules";

// RulesPage lists the business rules.
export function RulesPage() {
  const editable = useIsMaster();
  const schema = useSchema();
  const rules = useRecords({ entity: "rule", filter: "", sort: "entity,name", fields: "" });
  const items = rules.data?.pages.flatMap((p) => p.items) ?? [];
  const [editing, setEditing] = useState<Item | "new">();
  const entityLabel = (name: unknown) => schema.data?.entities.find((e) => e.name === name)?.label ?? String(name);
  const setActive = async (rule: Item, active: boolean) => {
    try {
      await updateRecord("rule", rule.id, etagOf(rule), { active });
      await queryClient.invalidateQueries({ queryKey: ["list", "rule"] });
    } catch (error) {
      notifications.show({ color: "red", message: (error as Error).message, autoClose: false });
    }
  };
  return (
    <Stack maw={1100}>
      <PageHeader
        title={i18n.t("Rules")}
        actions={editable && <Button onClick={() => setEditing("new")}>{i18n.t("New rule")}</Button>}
      />
      <HeadOfficeNotice />
      <ErrorAlert error={rules.error} />
      {rules.isSuccess && items.length === 0 && (
        <Text>{i18n.t("No rules yet. For example, add a rule that requires an amount on won opportunities.")}</Text>
      )}
      {items.length > 0 && (
        <Table.ScrollContainer minWidth={640} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
          <Table verticalSpacing="xs" aria-label={i18n.t("Rules")}>
            <Table.Thead>
              <Table.Tr>
                <Table.Th>{i18n.t("Rule")}</Table.Th>
                <Table.Th>{i18n.t("Object")}</Table.Th>
                <Table.Th>{i18n.t("Type")}</Table.Th>
                <Table.Th>{i18n.t("Active")}</Table.Th>
                {editable && <Table.Td />}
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
                  <Table.Td>{entityLabel(rule.entity)}</Table.Td>
                  <Table.Td>{ruleKinds().find((k) => k.value === rule.kind)?.label}</Table.Td>
                  <Table.Td>
                    <Switch
                      aria-label={i18n.t("{rule} is active", { rule: String(rule.name) })}
                      checked={rule.active === true}
                      disabled={!editable}
                      onChange={(e) => setActive(rule, e.currentTarget.checked)}
                    />
                  </Table.Td>
                  {editable && (
                    <Table.Td>
                      <Button
                        size="compact-sm"
                        variant="subtle"
                        aria-label={i18n.t("Edit {rule}", { rule: String(rule.name) })}
                        onClick={() => setEditing(rule)}
                      >
                        {i18n.t("Edit")}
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
