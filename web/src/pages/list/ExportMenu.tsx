import { i18n } from "@lingui/core";
import { Button, Menu } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { take } from "../../api/download";
import { useFile } from "../../ui/useFile";

interface Props {
  asked: { entity: string; filter: string; sort: string; fields: string };
  name: string; // of the file, without its ending
  chosen: string[]; // ids; none: all of the list
}

const most = 200; // ids: a filter holds 8 KiB

// ExportMenu writes what the list shows, all of it or what is chosen, into a file. Beside it one is imported.
export function ExportMenu({ asked, name, chosen }: Props) {
  const n = chosen.length;
  const run = useFile(async (format: string) => {
    if (n > most)
      throw new Error(i18n.t("Choose at most {most} records, or filter the list and choose all.", { most }));
    const filter = n > 0 ? `id in ${JSON.stringify(chosen)}` : asked.filter;
    await take("export", { ...asked, filter, format, titles: "true" }, `${name}.${format}`);
  });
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
        {n > 0 && (
          <Menu.Label>{i18n.t("{n, plural, one {# record chosen} other {# records chosen}}", { n })}</Menu.Label>
        )}
        <Menu.Item onClick={() => run.mutate("xlsx")}>{i18n.t("Excel (XLSX)")}</Menu.Item>
        <Menu.Item onClick={() => run.mutate("csv")}>{i18n.t("Text (CSV)")}</Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}
