import { i18n } from "@lingui/core";
import { Alert, Button, Card, Group, Stack, Table, Text, TextInput, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { queries, useStatus } from "../../api/hooks";
import { useReport } from "../../api/lists";
import { useUsers } from "../../api/people";
import { create } from "../../api/records";
import { useSites, useTerritories } from "../../api/sites";
import { HeadOffice, useHeadOffice } from "../../ui/HeadOffice";
import { Move } from "./Move";
import { SiteCard } from "./SiteCard";

// useCustomers counts the customers of each territory, as far as this node holds them.
function useCustomers(): (code: string) => number {
  const report = useReport({ entity: "account", filter: "", group: "territory", measure: "count" });
  const rows = new Map(report.data?.rows.map(([code, n]) => [String(code ?? ""), Number(n)]));
  return (code) => rows.get(code) ?? 0;
}

// TerritoriesPage says which site holds which customers, and changes that.
export function TerritoriesPage() {
  const territories = useTerritories();
  const sites = useSites();
  const users = useUsers();
  const master = useHeadOffice();
  const customers = useCustomers();
  const here = useStatus().data?.site;
  const held = (code: string) =>
    master || sites.data?.find((s) => s.name === here)?.territories.includes(code) !== false;
  const error = territories.error ?? sites.error;
  const own = (territories.data ?? []).filter((t) => t.code !== "headoffice" && t.code !== "shared");
  return (
    <Stack maw={960}>
      <Title order={1}>{i18n.t("Territories and sites")}</Title>
      <Text maw={720}>
        {i18n.t(
          "A territory is a set of customers that travel together, with all that belongs to them. A site’s machine holds the territories that you give it, and no others.",
        )}
      </Text>
      <HeadOffice />
      {error && <Alert color="red">{error.message}</Alert>}
      <Title order={2} size="h4">
        {i18n.t("Territories")}
      </Title>
      <Table aria-label={i18n.t("Territories")}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Name")}</Table.Th>
            <Table.Th ta="right">{i18n.t("Customers")}</Table.Th>
            <Table.Th>{i18n.t("Held by")}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {own.map((t) => (
            <Table.Tr key={t.id}>
              <Table.Th scope="row" style={{ overflowWrap: "anywhere" }}>
                {t.name}
                <Text size="sm" c="dimmed" fw={400}>
                  {t.code}
                </Text>
              </Table.Th>
              <Table.Td ta="right">
                {held(t.code) ? customers(t.code).toLocaleString(i18n.locale) : i18n.t("not held here")}
              </Table.Td>
              <Table.Td>
                {(sites.data ?? [])
                  .filter((s) => s.territories.includes(t.code))
                  .map((s) => s.name)
                  .join(", ") || i18n.t("head office only")}
              </Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
      {master && <NewTerritory />}
      {master && own.length > 1 && (
        <Move territories={own} sites={sites.data ?? []} users={users.data ?? []} customers={customers} />
      )}
      <Title order={2} size="h4">
        {i18n.t("Sites")}
      </Title>
      {(sites.data ?? []).map((site) => (
        <SiteCard
          key={site.id + site.token}
          site={site}
          territories={own}
          people={(users.data ?? []).filter((u) => u.active && u.site === site.name)}
          customers={customers}
          disabled={!master}
        />
      ))}
    </Stack>
  );
}

function NewTerritory() {
  const [name, setName] = useState("");
  const code = name
    .normalize("NFD")
    .replace(/[\u0300-\u036f]/g, "")
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, "-")
    .replace(/^-|-$/g, "");
  const add = useMutation({
    mutationFn: () => create("territory", { code, name: name.trim() }),
    onSuccess: () => setName(""),
    onSettled: () => queries.invalidateQueries({ queryKey: ["list", "territory"] }),
  });
  return (
    <Card withBorder>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          add.mutate();
        }}
      >
        <Group align="end">
          <TextInput
            flex="1 1 14rem"
            maw={360}
            label={i18n.t("New territory")}
            value={name}
            onChange={(e) => setName(e.currentTarget.value)}
            error={add.error?.message}
          />
          <Button type="submit" variant="default" disabled={code === ""} loading={add.isPending}>
            {i18n.t("Add")}
          </Button>
        </Group>
      </form>
    </Card>
  );
}
