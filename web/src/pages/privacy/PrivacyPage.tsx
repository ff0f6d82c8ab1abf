import { i18n } from "@lingui/core";
import { Alert, Badge, Button, Card, Checkbox, Group, Stack, Table, Text, TextInput, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { saveBlob } from "../../api/download";
import { useSchema } from "../../api/hooks";
import { type Choice, exportPerson, findPeople, type PersonMatch, useErasures, useRetention } from "../../api/privacy";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { formatDate, numberLocale } from "../../ui/format";
import { HeadOfficeNotice } from "../../ui/HeadOffice";
import { settingName } from "../../ui/labels";
import { AnchorLink } from "../../ui/links";
import { PageHeader } from "../../ui/Panel";
import { toCsv } from "./csv";
import { ErasureForm } from "./Erase";
import { ReceiptCard } from "./ReceiptCard";

// PrivacyPage handles data subject access and erasure requests.
export function PrivacyPage() {
  const erasures = useErasures();
  return (
    <Stack maw={860}>
      <PageHeader title={i18n.t("Privacy")} />
      <Text maw={720}>
        {i18n.t("Handle requests to access or erase personal data. Verify the identity of the requester first.")}
      </Text>
      <HeadOfficeNotice />
      <PersonSearch />
      {(erasures.data?.length ?? 0) > 0 && (
        <Title order={2} size="h4">
          {i18n.t("Erasures")}
        </Title>
      )}
      {erasures.data?.map((it) => (
        <ReceiptCard key={it.id} id={it.id} />
      ))}
      <RetentionRules />
      <Group>
        <AnchorLink to="/$entity" params={{ entity: "consent" }}>
          {i18n.t("Consents")}
        </AnchorLink>
        <AnchorLink to="/$entity" params={{ entity: "processing" }}>
          {i18n.t("Records of processing activities (GDPR Article 30)")}
        </AnchorLink>
      </Group>
    </Stack>
  );
}

function PersonSearch() {
  const [query, setQuery] = useState("");
  const [selectedIds, setSelectedIds] = useState<string[]>([]);
  const [erasing, setErasing] = useState(false);
  const [erased, setErased] = useState(false);
  const find = useMutation({
    mutationFn: () => findPeople(query.trim()),
    onMutate: () => {
      setErasing(false);
      setErased(false);
      setSelectedIds([]);
    },
  });
  const download = useMutation({
    mutationFn: async ({ people, asCsv, choice }: { people: PersonMatch[]; asCsv: boolean; choice?: Choice }) => {
      const personalData = await exportPerson(people, choice);
      const name = people[0]?.title || "person";
      if (asCsv) saveBlob(new Blob([toCsv(personalData)], { type: "text/csv;charset=utf-8" }), `${name}.csv`);
      else saveBlob(new Blob([JSON.stringify(personalData, null, 2)], { type: "application/json" }), `${name}.json`);
      return personalData.withheld ?? 0;
    },
  });
  const closeErasure = (done: boolean) => {
    setErasing(false);
    setErased(done);
    if (done) {
      find.reset();
      download.reset();
      setQuery("");
    }
  };
  const people = find.data?.items.filter((p) => selectedIds.includes(p.id)) ?? [];
  const error = find.error ?? download.error;
  return (
    <Card withBorder component="section" aria-labelledby="find">
      <Stack gap="sm">
        <Title order={2} size="h4" id="find">
          {i18n.t("Find a person")}
        </Title>
        <form
          onSubmit={(e) => {
            e.preventDefault();
            find.mutate();
          }}
        >
          <Group align="end">
            <TextInput
              flex="1 1 14rem"
              maw={420}
              label={i18n.t("Email, phone, or full name")}
              value={query}
              onChange={(e) => setQuery(e.currentTarget.value)}
            />
            <Button type="submit" disabled={query.trim() === ""} loading={find.isPending}>
              {i18n.t("Search")}
            </Button>
          </Group>
        </form>
        <ErrorAlert error={error} />
        <div role="status">{find.data?.items.length === 0 && <Text>{i18n.t("No results")}</Text>}</div>
        {erased && (
          <Alert color="green" role="status">
            {i18n.t("Erasure started. The receipt below shows which nodes have completed it.")}
          </Alert>
        )}
        {find.data && find.data.items.length > 0 && (
          <>
            <Checkbox.Group
              label={i18n.t("Select the records that belong to this person")}
              value={selectedIds}
              onChange={setSelectedIds}
            >
              <Stack gap="xs" mt="xs">
                {find.data.items.map((p) => (
                  <Checkbox key={p.id} value={p.id} label={<PersonLabel person={p} />} />
                ))}
              </Stack>
            </Checkbox.Group>
            <Group gap="xs">
              <Button
                variant="default"
                disabled={people.length === 0}
                loading={download.isPending}
                onClick={() => download.mutate({ people, asCsv: true })}
              >
                {i18n.t("Export as CSV")}
              </Button>
              <Button
                variant="default"
                disabled={people.length === 0}
                loading={download.isPending}
                onClick={() => download.mutate({ people, asCsv: false })}
              >
                {i18n.t("Export as JSON")}
              </Button>
              <Button variant="default" disabled={people.length === 0} onClick={() => setErasing(true)}>
                {i18n.t("Erase personal data…")}
              </Button>
            </Group>
            {download.isSuccess && (
              <Text size="sm">
                {i18n.t(
                  "Other contacts and leads are masked. Review the file before you send it, because notes may describe people in other ways. For encrypted fields, it shows only that a value exists. Uncertain matches are left out unless you select them in the preview of an erasure.",
                )}
              </Text>
            )}
            {!!download.data && (
              <Alert color="yellow">
                {i18n.t(
                  "Records left out because you may not read them: {n}. Ask an administrator for the full export.",
                  { n: download.data },
                )}
              </Alert>
            )}
            {erasing && people.length > 0 && (
              <ErasureForm
                key={selectedIds.join()}
                found={people}
                onExport={(people, choice) => download.mutate({ people, choice, asCsv: true })}
                onClose={closeErasure}
              />
            )}
          </>
        )}
      </Stack>
    </Card>
  );
}

function PersonLabel({ person: p }: { person: PersonMatch }) {
  const schema = useSchema();
  const createdDate = formatDate(p.created_at);
  const kind = schema.data?.entities.find((e) => e.name === p.entity)?.label ?? p.entity;
  return (
    <>
      <b>{p.title}</b> {p.email} · {kind}, {i18n.t("created {since}", { since: createdDate })}{" "}
      {p.deleted && <Badge variant="default">{i18n.t("In recycle bin")}</Badge>}
      {p.erased && <Badge variant="default">{i18n.t("Erased except for name")}</Badge>}
    </>
  );
}

function RetentionRules() {
  const retention = useRetention();
  const schema = useSchema();
  const actionLabels: Record<string, string> = {
    delete: i18n.t("Delete"),
    anonymize: i18n.t("Anonymize"),
    ask: i18n.t("Flag for review"),
  };
  return (
    <Stack gap="xs" component="section" aria-labelledby="retention">
      <Title order={2} size="h4" id="retention">
        {i18n.t("Data retention")}
      </Title>
      <ErrorAlert error={retention.error} />
      {retention.data && retention.data.length > 0 && (
        <Table aria-labelledby="retention">
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Rule")}</Table.Th>
              <Table.Th ta="right">{i18n.t("Records past retention period")}</Table.Th>
              <Table.Th>{i18n.t("Action")}</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {retention.data.map((ruleStatus) => (
              <Table.Tr key={ruleStatus.rule}>
                <Table.Th scope="row">
                  {settingName(ruleStatus.rule)}
                  <Text size="sm" fw={400}>
                    {schema.data?.entities.find((e) => e.name === ruleStatus.entity)?.plural ?? ruleStatus.entity}
                  </Text>
                </Table.Th>
                <Table.Td ta="right">{ruleStatus.count.toLocaleString(numberLocale())}</Table.Td>
                <Table.Td>
                  {actionLabels[ruleStatus.action] ?? ruleStatus.action},{" "}
                  {ruleStatus.active ? i18n.t("active") : i18n.t("inactive (preview only)")}
                </Table.Td>
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      )}
      <AnchorLink to="/$entity" params={{ entity: "retention_rule" }} size="sm">
        {i18n.t("Edit retention rules")}
      </AnchorLink>
    </Stack>
  );
}
