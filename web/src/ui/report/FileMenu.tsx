import { i18n } from "@lingui/core";
import { Button, Menu } from "@mantine/core";
import { take } from "../../api/download";
import { useFile } from "../useFile";

// FileMenu fetches a report or a dashboard as a file, in the language of the app.
export function FileMenu({ path, asked = {}, name }: { path: string; asked?: object; name: string }) {
  const run = useFile((format: string) => {
    const given = Object.entries({ ...asked, format, language: i18n.locale }).filter(([, text]) => text);
    return take(path, Object.fromEntries(given), `${name}.${format}`);
  });
  return (
    <Menu shadow="md">
      <Menu.Target>
        <Button variant="default" size="xs" loading={run.isPending}>
          {i18n.t("Export")}
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Item onClick={() => run.mutate("pdf")}>{i18n.t("To print (PDF)")}</Menu.Item>
        <Menu.Item onClick={() => run.mutate("csv")}>{i18n.t("Text (CSV)")}</Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}
