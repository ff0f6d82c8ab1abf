import { i18n } from "@lingui/core";
import { Card, SimpleGrid, Stack, Text, TextInput, Title } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { useSession } from "../../api/currentUser";
import { Icon } from "../../ui/Icon";
import { PageHeader } from "../../ui/Panel";
import { settingsGroups, settingsPagesFor } from "../../ui/settingsPages";
import classes from "./admin.module.css";
import { settingsDescriptions } from "./descriptions";

// AdminPage is the Settings index. It links to every settings page that the user can open.
export function AdminPage() {
  const descriptions = settingsDescriptions();
  const { data: session } = useSession();
  const [query, setQuery] = useState("");
  const allowed = settingsPagesFor(session?.privileges);
  const terms = query.toLocaleLowerCase().split(/\s+/);
  const matches = allowed.filter((page) => {
    const text = `${page.label} ${descriptions[page.to]}`.toLocaleLowerCase();
    return terms.every((word) => text.includes(word));
  });
  return (
    <Stack maw={1100}>
      <PageHeader title={i18n.t("Settings")} />
      <TextInput
        maw={420}
        label={i18n.t("Search settings")}
        value={query}
        onChange={(e) => setQuery(e.currentTarget.value)}
        leftSection={<Icon name="search" />}
      />
      {settingsGroups().map(([group, title]) => {
        const groupPages = matches.filter((page) => page.group === group);
        return (
          groupPages.length > 0 && (
            <Stack key={group} component="section" gap="sm" aria-label={title}>
              <Title order={2} size="h4">
                {title}
              </Title>
              <SimpleGrid cols={{ base: 1, sm: 2, lg: 3 }} spacing="sm">
                {groupPages.map((page) => (
                  <Card key={page.to} component={Link} to={page.to} withBorder p="md" className={classes.card}>
                    <Icon name={page.icon} size={22} />
                    <div>
                      <Text fw={600}>{page.label}</Text>
                      <Text size="sm">{descriptions[page.to]}</Text>
                    </div>
                  </Card>
                ))}
              </SimpleGrid>
            </Stack>
          )
        );
      })}
      <Text role="status">{matches.length === 0 && i18n.t("No results")}</Text>
    </Stack>
  );
}
