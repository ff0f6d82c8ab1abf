import { i18n } from "@lingui/core";
import { Button, Menu } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { take } from "../../api/download";
import { useFile } from "../../ui/useFile";

interface Props {
  asked: { entity: string; filter: string; sort: string; fields: string };
  name: string; // of the file, without its ending
}

// ExportMenu writes what the list shows, all of it, into a file. Beside it one is imported.
export function ExportMenu({ asked, name }: Props) {
  const run = useFile((format: string) => take("export", { ...asked, format, titles: "true" }, `${name}.${format}`));
  return (
    <Menu shadow="md">
      <Button
        variant="default"
        size="xs"
        renderRoot={(props) => <Link to="/import" search={{ entity: asked.entity } as never} {...props} />}
      >
        {i18n.t("Import")}
      </Button>
      <Menu.Target>
        <Button variant="default" size="xs" loading={run.isPending}>
          {i18n.t("Export")}
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Item onClick={() => run.mutate("xlsx")}>{i18n.t("Excel (XLSX)")}</Menu.Item>
        <Menu.Item onClick={() => run.mutate("csv")}>{i18n.t("Text (CSV)")}</Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}
