import { i18n } from "@lingui/core";
import { Alert, Button, Card, Group, MultiSelect, NumberInput, Select, Stack, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { queries } from "../../api/hooks";
import type { User } from "../../api/people";
import { change } from "../../api/records";
import type { Site, Territory } from "../../api/sites";

const usual = 24; // hours of a lease if nothing is said

interface Props {
  site: Site;
  territories: Territory[];
  people: User[];
  customers: (code: string) => number;
  disabled: boolean;
}

// SiteCard says which territories a site holds, and for how long it may work while it is cut off.
export function SiteCard({ site, territories, people, customers, disabled }: Props) {
  const [held, setHeld] = useState(site.territories);
  const [home, setHome] = useState(site.home);
  const [lease, setLease] = useState<number | string>(site.lease ?? usual);
  const nameOf = (code: string) => territories.find((t) => t.code === code)?.name ?? code;
  const lost = site.territories.filter((code) => !held.includes(code));
  const won = held.filter((code) => !site.territories.includes(code));
  const sum = (codes: string[]) => codes.reduce((n, code) => n + customers(code), 0);
  const same = lost.length + won.length === 0 && home === site.home && Number(lease) === (site.lease ?? usual);
  const save = useMutation({
    mutationFn: () =>
      change("site", site.id, site.token, {
        territories: held,
        home_territory: home || null,
        lease_hours: Number(lease) === usual && !site.lease ? null : Number(lease),
      }),
    onSettled: () => queries.invalidateQueries({ queryKey: ["list", "site"] }),
  });
  const options = territories.map((t) => ({ value: t.code, label: t.name }));
  return (
    <Card withBorder component="section" aria-label={site.name}>
      <Stack gap="sm">
        <Title order={3} size="h5">
          {site.name}{" "}
          <Text span c="dimmed" size="sm">
            {[
              site.city,
              i18n.t("{n, plural, =0 {nobody works here} one {# person} other {# people}}", { n: people.length }),
            ]
              .filter(Boolean)
              .join(" · ")}
          </Text>
        </Title>
        <Group align="start">
          <MultiSelect
            flex="2 1 16rem"
            label={i18n.t("Holds the territories")}
            data={options}
            value={held}
            onChange={setHeld}
            readOnly={disabled}
            searchable
          />
          <Select
            flex="1 1 10rem"
            label={i18n.t("New customers go to")}
            data={options.filter((o) => held.includes(o.value))}
            value={home || null}
            onChange={(value) => setHome(value ?? "")}
            readOnly={disabled}
            clearable
          />
          <NumberInput
            flex="1 1 10rem"
            label={i18n.t("Works without the line for")}
            suffix={` ${i18n.t("hours")}`}
            min={1}
            max={72}
            value={lease}
            onChange={setLease}
            readOnly={disabled}
          />
        </Group>
        {lost.length > 0 && (
          <Alert color="orange" role="status" title={i18n.t("Before you save")}>
            {i18n.t(
              "{n, plural, =0 {Nobody loses} one {# person loses} other {# people lose}} sight of {customers, plural, one {# customer} other {# customers}} in {territories}, and the machines of {site} forget them. At head office they stay.",
              { n: people.length, customers: sum(lost), territories: lost.map(nameOf).join(", "), site: site.name },
            )}
          </Alert>
        )}
        {won.length > 0 && (
          <Text size="sm" role="status">
            {i18n.t("{site} gets {customers, plural, one {# customer} other {# customers}} more.", {
              site: site.name,
              customers: sum(won),
            })}
          </Text>
        )}
        {save.error && (
          <Alert color="red" role="alert">
            {save.error.message}
          </Alert>
        )}
        {!same && (
          <Group>
            <Button loading={save.isPending} onClick={() => save.mutate()}>
              {i18n.t("Save")}
            </Button>
            <Button
              variant="default"
              onClick={() => {
                setHeld(site.territories);
                setHome(site.home);
                setLease(site.lease ?? usual);
              }}
            >
              {i18n.t("Leave it as it was")}
            </Button>
          </Group>
        )}
      </Stack>
    </Card>
  );
}
