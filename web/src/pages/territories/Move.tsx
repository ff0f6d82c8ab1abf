import { i18n } from "@lingui/core";
import { Alert, Button, Card, Group, Select, Stack, Text, TextInput, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { queries } from "../../api/hooks";
import { useReport } from "../../api/lists";
import { changeMany } from "../../api/mass";
import type { User } from "../../api/people";
import type { Site, Territory } from "../../api/sites";

interface Props {
  territories: Territory[];
  sites: Site[];
  users: User[];
  customers: (code: string) => number;
}

// Move takes customers from one territory to another, with all that belongs to them.
export function Move({ territories, sites, users, customers }: Props) {
  const [from, setFrom] = useState<string | null>(null);
  const [to, setTo] = useState<string | null>(null);
  const [city, setCity] = useState("");
  const [far, setFar] = useState(0);
  const filter = [
    `territory == "${from}"`,
    ...(city.trim() ? [`billing_address.city == ${JSON.stringify(city.trim())}`] : []),
  ].join(" && ");
  const some = useReport({ entity: "account", filter, measure: "count" }, from !== null && city.trim() !== "");
  const count = city.trim() ? Number(some.data?.rows[0]?.[0] ?? 0) : customers(from ?? "");
  const nameOf = (code: string | null) => territories.find((t) => t.code === code)?.name ?? "";
  const holds = (site: Site, code: string | null) => code !== null && site.territories.includes(code);
  const peopleOf = (gone: Site[]) => users.filter((u) => u.active && gone.some((s) => s.name === u.site)).length;
  const losing = sites.filter((s) => holds(s, from) && !holds(s, to));
  const gaining = sites.filter((s) => holds(s, to) && !holds(s, from));
  const move = useMutation({
    mutationFn: () =>
      changeMany(
        { entity: "account", filter },
        i18n.t("From {from} to {to}", { from: nameOf(from), to: nameOf(to) }),
        { territory: to },
        (r) => setFar(r.changed),
      ),
    onSettled: () => queries.invalidateQueries({ queryKey: ["list", "account"] }),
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
            label={i18n.t("Only those in the city")}
            value={city}
            onChange={(e) => setCity(e.currentTarget.value)}
          />
        </Group>
        {from && to && from !== to && !move.isSuccess && (
          <Text role="status">
            {i18n.t("{n, plural, =0 {No customer moves} one {# customer moves} other {# customers move}}.", {
              n: count,
            })}{" "}
            {losing.length > 0 &&
              i18n.t(
                "{n, plural, =0 {Nobody loses} one {# person loses} other {# people lose}} sight of them: {sites}.",
                {
                  n: peopleOf(losing),
                  sites: losing.map((s) => s.name).join(", "),
                },
              )}{" "}
            {gaining.length > 0 &&
              i18n.t(
                "{n, plural, =0 {Nobody sees} one {# person sees} other {# people see}} them from now on: {sites}.",
                {
                  n: peopleOf(gaining),
                  sites: gaining.map((s) => s.name).join(", "),
                },
              )}
          </Text>
        )}
        {move.error && (
          <Alert color="red" role="alert">
            {move.error.message}
          </Alert>
        )}
        {move.data && (
          <Alert color={move.data.failed > 0 ? "orange" : "green"} role="status">
            {i18n.t("{n, plural, one {# record changed} other {# records changed}}", { n: move.data.changed })}{" "}
            {move.data.why}
          </Alert>
        )}
        <Group>
          <Button
            variant="default"
            disabled={!from || !to || from === to || count === 0}
            loading={move.isPending}
            onClick={() => move.mutate()}
          >
            {i18n.t("Move them")}
          </Button>
          {move.isPending && <Text role="status">{i18n.t("{done} done", { done: far })}</Text>}
        </Group>
      </Stack>
    </Card>
  );
}
