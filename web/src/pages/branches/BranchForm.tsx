import { i18n } from "@lingui/core";
import { Button, Card, Group, MultiSelect, Radio, SimpleGrid, Stack, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { useSites, useTerritories } from "../../api/sites";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { slug } from "../territories/slug";

// BranchForm asks for a new branch. For an existing site, it asks only for the URL.
export function BranchForm({ add }: { add: (node: Api["NewNode"]) => Promise<void> }) {
  const [name, setName] = useState("");
  const [city, setCity] = useState("");
  const [customers, setCustomers] = useState("new");
  const [chosen, setChosen] = useState<string[]>([]);
  const [url, setURL] = useState("");
  const site = slug(name) || name;
  const existing = useSites().data?.find((s) => s.name === site);
  const territories = (useTerritories().data ?? []).filter((t) => t.code !== "headoffice" && t.code !== "shared");
  const save = useMutation({ mutationFn: add });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    const newSite = { city, territories: customers === "some" ? chosen : [], all_territories: customers === "all" };
    const spelling = name.trim() === site ? {} : { territory_name: name.trim() };
    save.mutate({ site, url: url.trim(), ...(existing ? {} : { ...newSite, ...spelling }) });
  };
  const choosesTerritories = !existing && customers === "some";
  return (
    <Card withBorder component="form" aria-label={i18n.t("Add branch")} onSubmit={submit}>
      <Stack>
        <SimpleGrid cols={{ base: 1, sm: 2 }}>
          <TextInput
            label={i18n.t("Name")}
            description={existing && i18n.t("This site already exists, and keeps its city and territories.")}
            inputWrapperOrder={["label", "input", "description"]}
            value={name}
            onChange={(e) => setName(e.currentTarget.value)}
            required
          />
          <TextInput
            label={i18n.t("City")}
            value={existing?.city ?? city}
            onChange={(e) => setCity(e.currentTarget.value)}
            disabled={existing !== undefined}
            required
          />
        </SimpleGrid>
        {!existing && (
          <Radio.Group label={i18n.t("Which customers does it hold?")} value={customers} onChange={setCustomers}>
            <Stack gap="xs" mt="xs">
              <Radio value="new" label={i18n.t("Its own, in a new territory")} />
              <Radio value="some" label={i18n.t("Those of selected territories")} disabled={territories.length === 0} />
              <Radio
                value="all"
                label={i18n.t("Those of all current territories")}
                disabled={territories.length === 0}
              />
            </Stack>
          </Radio.Group>
        )}
        {choosesTerritories && (
          <MultiSelect
            label={i18n.t("Territories")}
            data={territories.map((t) => ({ value: t.code, label: t.name }))}
            value={chosen}
            onChange={setChosen}
            searchable
          />
        )}
        <TextInput
          label={i18n.t("URL (optional)")}
          description={i18n.t("Where staff open the app. By default, the server’s address on the local network.")}
          placeholder={`https://${slug(name) || "lisbon"}.crm.internal`}
          type="url"
          value={url}
          onChange={(e) => setURL(e.currentTarget.value)}
        />
        <ErrorAlert error={save.error} />
        <Group>
          <Button type="submit" loading={save.isPending} disabled={choosesTerritories && chosen.length === 0}>
            {i18n.t("Add branch")}
          </Button>
        </Group>
      </Stack>
    </Card>
  );
}
