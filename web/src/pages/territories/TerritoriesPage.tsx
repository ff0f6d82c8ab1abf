import { i18n } from "@lingui/core";
import { Button, Card, Group, Stack, Table, Text, TextInput, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { queryClient, useStatus } from "../../api/hooks";
import { useReport } from "../../api/lists";
import { useSites, useTerritories } from "../../api/sites";
import { useUsers } from "../../api/users";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { numberLocale } from "../../ui/format";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { PageHeader } from "../../ui/Panel";
import { TerritoryName } from "../../ui/Value";
import { MoveCustomers } from "./MoveCustomers";
import { SiteCard } from "./SiteCard";
import { slug } from "./slug";

// useCustomerCount returns a function that gives the number of accounts in a territory. Only the accounts
// stored on this node are counted.
function useCustomerCount(): (code: string) => number {
  const report = useReport({ entity: "account", filter: "", group: "territory", measure: "count" });
  const countByTerritory = new Map(report.data?.rows.map(([code, n]) => [String(code ?? ""), Number(n)]));
  return (code) => countByTerritory.get(code) ?? 0;
}

// TerritoriesPage manages territories and their assignment to sites.
export function TerritoriesPage() {
  const territories = useTerritories();
  const sites = useSites();
  const users = useUsers();
  const isMaster = useIsMaster();
  const customerCount = useCustomerCount();
  const currentSite = useStatus().data?.site;
  const isStoredHere = (code: string) =>
    isMaster ||
    code === "shared" ||
    sites.data?.find((s) => s.name === currentSite)?.territories.includes(code) !== false;
  const error = territories.error ?? sites.error;
  const assignable = (territories.data ?? []).filter((t) => t.code !== "headoffice" && t.code !== "shared");
  // The built-in territories are listed while they have customers or there is no other.
  const listed = (territories.data ?? []).filter(
    (t) => assignable.includes(t) || customerCount(t.code) > 0 || (t.code === "headoffice" && assignable.length === 0),
  );
  return (
    <Stack maw={960}>
      <PageHeader title={i18n.t("Territories")} />
      <Text maw={720}>
        {i18n.t(
          "A territory is a group of customers and their related records that sync together. Each site stores only the territories assigned to it.",
        )}
      </Text>
      <HeadOfficeNotice />
      <ErrorAlert error={error} />
      <Title order={2} size="h4">
        {i18n.t("Territories")}
      </Title>
      <Table aria-label={i18n.t("Territories")}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Name")}</Table.Th>
            <Table.Th ta="right">{i18n.t("Customers")}</Table.Th>
            <Table.Th>{i18n.t("Sites")}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {listed.map((t) => (
            <Table.Tr key={t.id}>
              <Table.Th scope="row" style={{ overflowWrap: "anywhere" }}>
                <TerritoryName code={t.code} />
                <Text size="sm" c="dimmed" fw={400}>
                  {t.code}
                </Text>
              </Table.Th>
              <Table.Td ta="right">
                {isStoredHere(t.code)
                  ? customerCount(t.code).toLocaleString(numberLocale())
                  : i18n.t("Not stored here")}
              </Table.Td>
              <Table.Td>
                {(sites.data ?? [])
                  .filter((s) => t.code === "shared" || s.territories.includes(t.code))
                  .map((s) => s.name)
                  .join(", ") || i18n.t("Head office only")}
              </Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
      {isMaster && <NewTerritoryForm />}
      {isMaster && assignable.length > 1 && (
        <MoveCustomers
          territories={assignable}
          sites={sites.data ?? []}
          users={users.data ?? []}
          customerCount={customerCount}
        />
      )}
      <Title order={2} size="h4">
        {i18n.t("Sites")}
      </Title>
      {(sites.data ?? []).map((site) => (
        <SiteCard
          key={site.id + site.etag}
          site={site}
          territories={assignable}
          users={(users.data ?? []).filter((u) => u.active && u.site === site.name)}
          customerCount={customerCount}
          disabled={!isMaster}
        />
      ))}
    </Stack>
  );
}

function NewTerritoryForm() {
  const [name, setName] = useState("");
  const code = slug(name);
  const add = useMutation({
    mutationFn: () => api.post("/territories", { body: { code, name: name.trim() } }),
    onSuccess: () => setName(""),
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["list", "territory"] }),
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
