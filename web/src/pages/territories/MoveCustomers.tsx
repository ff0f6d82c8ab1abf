import { i18n } from "@lingui/core";
import { Alert, Button, Card, Group, Select, Stack, Text, TextInput, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { queryClient } from "../../api/hooks";
import { useReport } from "../../api/lists";
import { massUpdate } from "../../api/mass";
import type { Site, Territory } from "../../api/sites";
import type { User } from "../../api/users";
import { ErrorAlert } from "../../ui/ErrorAlert";

interface Props {
  territories: Territory[];
  sites: Site[];
  users: User[];
  customerCount: (code: string) => number;
}

// MoveCustomers moves customers and their related records to another territory.
export function MoveCustomers({ territories, sites, users, customerCount }: Props) {
  const [from, setFrom] = useState<string | null>(null);
  const [to, setTo] = useState<string | null>(null);
  const [city, setCity] = useState("");
  const [progress, setProgress] = useState(0);
  const filter = [
    `territory == "${from}"`,
    ...(city.trim() ? [`billing_address.city == ${JSON.stringify(city.trim())}`] : []),
  ].join(" && ");
  const cityReport = useReport({ entity: "account", filter, measure: "count" }, from !== null && city.trim() !== "");
  const count = city.trim() ? Number(cityReport.data?.rows[0]?.[0] ?? 0) : customerCount(from ?? "");
  const territoryName = (code: string | null) => territories.find((t) => t.code === code)?.name ?? "";
  const hasTerritory = (site: Site, code: string | null) => code !== null && site.territories.includes(code);
  const countUsers = (affectedSites: Site[]) =>
    users.filter((u) => u.active && affectedSites.some((s) => s.name === u.site)).length;
  const losingSites = sites.filter((s) => hasTerritory(s, from) && !hasTerritory(s, to));
  const gainingSites = sites.filter((s) => hasTerritory(s, to) && !hasTerritory(s, from));
  const move = useMutation({
    mutationFn: () =>
      massUpdate(
        { entity: "account", filter },
        i18n.t("From {from} to {to}", { from: territoryName(from), to: territoryName(to) }),
        { territory: to },
        (r) => setProgress(r.changed),
      ),
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["list", "account"] }),
  });
  const options = territories.map((t) => ({ value: t.code, label: t.name }));
  return (
    <Card withBorder component="section" aria-labelledby="move">
      <Stack gap="sm">
        <Title order={3} size="h5" id="move">
          {i18n.t("Move customers")}
        </Title>
        <Group align="end">
          <Select flex="1 1 10rem" label={i18n.t("From")} data={options} value={from} onChange={setFrom} />
          <Select
            flex="1 1 10rem"
            label={i18n.t("To")}
            data={options.filter((o) => o.value !== from)}
            value={to}
            onChange={setTo}
          />
          <TextInput
            flex="1 1 10rem"
            label={i18n.t("Filter by city")}
            value={city}
            onChange={(e) => setCity(e.currentTarget.value)}
          />
        </Group>
        {from && to && from !== to && !move.isSuccess && (
          <Text role="status">
            {i18n.t("{n, plural, =0 {No customers} one {# customer} other {# customers}} will be moved.", {
              n: count,
            })}{" "}
            {losingSites.length > 0 &&
              i18n.t("{n, plural, =0 {No users} one {# user} other {# users}} will lose access at {sites}.", {
                n: countUsers(losingSites),
                sites: losingSites.map((s) => s.name).join(", "),
              })}{" "}
            {gainingSites.length > 0 &&
              i18n.t("{n, plural, =0 {No users} one {# user} other {# users}} will gain access at {sites}.", {
                n: countUsers(gainingSites),
                sites: gainingSites.map((s) => s.name).join(", "),
              })}
          </Text>
        )}
        <ErrorAlert error={move.error} />
        {move.data && (
          <Alert color={move.data.failed > 0 ? "orange" : "green"} role="status">
            {i18n.t("{n, plural, one {# record updated} other {# records updated}}", { n: move.data.changed })}{" "}
            {move.data.reason}
          </Alert>
        )}
        <Group>
          <Button
            variant="default"
            disabled={!from || !to || from === to || count === 0}
            loading={move.isPending}
            onClick={() => move.mutate()}
          >
            {i18n.t("Move")}
          </Button>
          {move.isPending && <Text role="status">{i18n.t("{done} done", { done: progress })}</Text>}
        </Group>
      </Stack>
    </Card>
  );
}
