import { i18n } from "@lingui/core";
import { Button, Menu } from "@mantine/core";
import { saveAs } from "../../api/download";
import { useDownload } from "../useDownload";

type Format = "pdf" | "csv";

interface Props {
  name: string; // file name without the extension
  request: (query: { format: Format; language: string }) => Promise<Response>;
}

// ReportExportMenu downloads a report or dashboard as a file, in the app's language.
export function ReportExportMenu({ name, request }: Props) {
  const download = useDownload((format: Format) =>
    request({ format, language: i18n.locale }).then(saveAs(`${name}.${format}`)),
  );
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
