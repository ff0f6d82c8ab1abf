import { i18n } from "@lingui/core";
import { Button, Menu } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { fetchPage } from "../../api/client";
import { useEntity } from "../../api/hooks";
import { Icon } from "../../ui/Icon";

// TemplateMenu offers the names of the templates for an entity. The server picks the recipient's language.
export function TemplateMenu({ entity, onChoose }: { entity: string; onChoose: (name: string) => void }) {
  const templates = useEntity("message_template");
  const filter = `entity == null || entity == "${entity}"`;
  const { data } = useQuery({
    queryKey: ["list", "message_template", "email", entity],
    queryFn: ({ signal }) =>
      fetchPage("message_template", { filter, fields: "name", sort: "name", limit: 1000 }, signal),
    enabled: templates !== undefined,
  });
  if (!templates) return null;
  return (
    <Menu shadow="md" position="top-start">
      <Menu.Target>
        <Button variant="default" leftSection={<Icon name="document" size={14} />}>
          {templates.plural}
        </Button>
      </Menu.Target>
      <Menu.Dropdown mah={360} style={{ overflowY: "auto" }}>
        {[...new Set(data?.items.map((t) => String(t.name)))].map((name) => (
          <Menu.Item key={name} onClick={() => onChoose(name)}>
            {name}
          </Menu.Item>
        ))}
        <Menu.Item component={Link} to={`/${templates.name}`} leftSection={<Icon name="gear" size={14} />}>
          {i18n.t("Manage templates")}
        </Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}
