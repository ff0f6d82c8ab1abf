import { i18n } from "@lingui/core";
import { Button, Menu } from "@mantine/core";
import { downloadFile } from "../../api/download";
import { useDownload } from "../useDownload";

// ReportExportMenu downloads a report or dashboard as a file, in the app's language.
export function ReportExportMenu({ path, query = {}, name }: { path: string; query?: object; name: string }) {
  const download = useDownload((format: string) => {
    const params = Object.entries({ ...query, format, language: i18n.locale }).filter(([, text]) => text);
    return downloadFile(path, Object.fromEntries(params), `${name}.${format}`);
  });
  return (
    <Menu shadow="md">
      <Menu.Target>
        <Button variant="default" size="xs" loading={download.isPending}>
          {i18n.t("Export")}
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Item onClick={() => download.mutate("pdf")}>{i18n.t("PDF")}</Menu.Item>
        <Menu.Item onClick={() => download.mutate("csv")}>{i18n.t("CSV")}</Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}
