import { i18n } from "@lingui/core";
import { ActionIcon, Menu } from "@mantine/core";
import { useCanCreate } from "../api/currentUser";
import { useSchema } from "../api/hooks";
import { useLogCall } from "../pages/call/LogCall";
import { useQuickCreate } from "../ui/form/NewButton";
import { Icon, iconOf } from "../ui/Icon";

const commonEntities = ["opportunity", "contact", "account", "lead", "case", "quote", "order", "invoice", "payment"];

// NewMenu creates a record or logs a call from any page.
export function NewMenu() {
  const all = useSchema().data?.entities ?? [];
  const entities = commonEntities.filter(useCanCreate()).flatMap((name) => all.filter((e) => e.name === name));
  const [create, createDialog] = useQuickCreate();
  const [logCall, callDialog] = useLogCall();
  if (entities.length === 0) return null;
  return (
    <>
      <Menu position="bottom-end" shadow="md" width={200}>
        <Menu.Target>
          <ActionIcon variant="subtle" color="gray" size="lg" visibleFrom="xs" aria-label={i18n.t("Quick create")}>
            <Icon name="plus" size={18} />
          </ActionIcon>
        </Menu.Target>
        <Menu.Dropdown>
          {logCall && (
            <Menu.Item leftSection={<Icon name="phone" />} onClick={logCall}>
              {i18n.t("Log call")}
            </Menu.Item>
          )}
          {entities.map((e) => (
            <Menu.Item key={e.name} leftSection={<Icon name={iconOf(e.name)} />} onClick={() => create(e)}>
              {e.label}
            </Menu.Item>
          ))}
        </Menu.Dropdown>
      </Menu>
      {createDialog}
      {callDialog}
    </>
  );
}
