import { i18n } from "@lingui/core";
import { Card, SimpleGrid, Stack, Text, TextInput, Title } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { useSession } from "../../api/who";
import { Icon } from "../../shell/Icon";
import { type Duty, duties } from "../../ui/administration";
import classes from "./admin.module.css";

// AdminPage leads to all pages of the administration that are for who looks at it.
export function AdminPage() {
  const { data: session } = useSession();
  const [words, setWords] = useState("");
  const own = duties().filter((d) => !d.power || session?.may?.includes(d.power));
  const wanted = words.toLocaleLowerCase().split(/\s+/);
  const shown = own.filter((d) => {
    const text = `${d.label} ${d.about}`.toLocaleLowerCase();
    return wanted.every((word) => text.includes(word));
  });
  const groups: [Duty["group"], string][] = [
    ["people", i18n.t("People and rights")],
    ["records", i18n.t("Records and rules")],
    ["machines", i18n.t("Branches and machines")],
  ];
  return (
    <Stack maw={1100}>
      <Title order={1}>{i18n.t("Administration")}</Title>
      <TextInput
        maw={420}
        label={i18n.t("What do you want to do?")}
        value={words}
        onChange={(e) => setWords(e.currentTarget.value)}
        leftSection={<Icon name="search" />}
      />
      {groups.map(([group, title]) => {
        const list = shown.filter((d) => d.group === group);
        return (
          list.length > 0 && (
            <Stack key={group} component="section" gap="sm" aria-label={title}>
              <Title order={2} size="h4">
                {title}
              </Title>
              <SimpleGrid cols={{ base: 1, sm: 2, lg: 3 }} spacing="sm">
                {list.map((d) => (
                  <Card key={d.to} component={Link} to={d.to} withBorder p="md" className={classes.duty}>
                    <Icon name={d.icon} size={22} />
                    <div>
                      <Text fw={600}>{d.label}</Text>
                      <Text size="sm">{d.about}</Text>
                    </div>
                  </Card>
                ))}
              </SimpleGrid>
            </Stack>
          )
        );
      })}
      <Text role="status">{shown.length === 0 && i18n.t("Nothing is called that here.")}</Text>
    </Stack>
  );
}
