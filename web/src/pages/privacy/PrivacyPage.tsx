import { i18n } from "@lingui/core";
import {
  Alert,
  Anchor,
  Badge,
  Button,
  Card,
  Checkbox,
  Group,
  Stack,
  Table,
  Text,
  TextInput,
  Title,
} from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { save } from "../../api/download";
import { useSchema } from "../../api/hooks";
import { exportPerson, findPeople, type Somebody, useErasures, useRetention } from "../../api/privacy";
import { HeadOffice } from "../../ui/HeadOffice";
import { Erase } from "./Erase";
import { ReceiptCard } from "./ReceiptCard";
import { tableOf } from "./table";

// PrivacyPage answers people who ask what is known of them, or want to be forgotten.
export function PrivacyPage() {
  const erasures = useErasures();
  return (
    <Stack maw={860}>
      <Title order={1}>{i18n.t("Privacy")}</Title>
      <Text maw={720}>
        {i18n.t(
          "For somebody who asks what you know of them, or wants to be forgotten. Make sure first that they are who they say.",
        )}
      </Text>
      <HeadOffice />
      <Person />
      {(erasures.data?.length ?? 0) > 0 && (
        <Title order={2} size="h4">
          {i18n.t("Who was forgotten")}
        </Title>
      )}
      {erasures.data?.map((it) => (
        <ReceiptCard key={it.id} id={it.id} />
      ))}
      <Retention />
      <Group>
        <Anchor component={Link} to="/consent">
          {i18n.t("Consents")}
        </Anchor>
        <Anchor component={Link} to="/processing">
          {i18n.t("Record of processing (GDPR, article 30)")}
        </Anchor>
      </Group>
    </Stack>
  );
}

function Person() {
  const [words, setWords] = useState("");
  const [chosen, setChosen] = useState<string[]>([]);
  const [erasing, setErasing] = useState(false);
  const find = useMutation({
    mutationFn: () => findPeople(words.trim()),
    onMutate: () => {
      setErasing(false);
      setChosen([]);
    },
  });
  const write = useMutation({
    mutationFn: async ({ people, table }: { people: Somebody[]; table: boolean }) => {
      const known = await exportPerson(people);
      if (table) save(new Blob([tableOf(known)], { type: "text/csv;charset=utf-8" }), "person.csv");
      else save(new Blob([JSON.stringify(known, null, 2)], { type: "application/json" }), "person.json");
    },
  });
  const people = find.data?.items.filter((p) => chosen.includes(p.id)) ?? [];
  const error = find.error ?? write.error;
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
              label={i18n.t("E-mail address, telephone number or whole name")}
              value={words}
              onChange={(e) => setWords(e.currentTarget.value)}
            />
            <Button type="submit" disabled={words.trim() === ""} loading={find.isPending}>
              {i18n.t("Find")}
            </Button>
          </Group>
        </form>
        {error && (
          <Alert color="red" role="alert">
            {error.message}
          </Alert>
        )}
        <div role="status">
          {find.data?.items.length === 0 && <Text>{i18n.t("Nobody like this is known here.")}</Text>}
        </div>
        {find.data && find.data.items.length > 0 && (
          <>
            <Checkbox.Group label={i18n.t("Who of them is the person?")} value={chosen} onChange={setChosen}>
              <Stack gap="xs" mt="xs">
                {find.data.items.map((p) => (
                  <Checkbox key={p.id} value={p.id} label={<Name person={p} />} />
                ))}
              </Stack>
            </Checkbox.Group>
            <Group gap="xs">
              <Button
                variant="default"
                disabled={people.length === 0}
                loading={write.isPending}
                onClick={() => write.mutate({ people, table: true })}
              >
                {i18n.t("What is known, as a table")}
              </Button>
              <Button
                variant="default"
                disabled={people.length === 0}
                loading={write.isPending}
                onClick={() => write.mutate({ people, table: false })}
              >
                {i18n.t("For a program (JSON)")}
              </Button>
              <Button variant="default" disabled={people.length === 0} onClick={() => setErasing(true)}>
                {i18n.t("Forget this person…")}
              </Button>
            </Group>
            {write.isSuccess && (
              <Text size="sm">
                {i18n.t(
                  "Read the file before it leaves: a note may speak of somebody else. Of sealed fields it says only that there is a value.",
                )}
              </Text>
            )}
            {erasing && people.length > 0 && (
              <Erase key={chosen.join()} people={people} onClose={() => setErasing(false)} />
            )}
          </>
        )}
      </Stack>
    </Card>
  );
}

function Name({ person: p }: { person: Somebody }) {
  const schema = useSchema();
  const since = new Date(p.since).toLocaleDateString(i18n.locale, { dateStyle: "medium" });
  const kind = schema.data?.entities.find((e) => e.name === p.entity)?.label ?? p.entity;
  return (
    <>
      <b>{p.title}</b> {p.email} · {kind}, {i18n.t("known since {since}", { since })}{" "}
      {p.deleted && <Badge variant="default">{i18n.t("in the recycle bin")}</Badge>}
      {p.erased && <Badge variant="default">{i18n.t("erased but for the name")}</Badge>}
    </>
  );
}

function Retention() {
  const due = useRetention();
  const schema = useSchema();
  const verbs: Record<string, string> = {
    delete: i18n.t("deletes them"),
    anonymise: i18n.t("takes out who it was"),
    ask: i18n.t("only lists them"),
  };
  return (
    <Stack gap="xs" component="section" aria-labelledby="retention">
      <Title order={2} size="h4" id="retention">
        {i18n.t("How long records are kept")}
      </Title>
      {due.error && <Alert color="red">{due.error.message}</Alert>}
      {due.data && due.data.length > 0 && (
        <Table aria-labelledby="retention">
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Rule")}</Table.Th>
              <Table.Th ta="right">{i18n.t("Due now")}</Table.Th>
              <Table.Th>{i18n.t("What it does")}</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {due.data.map((d) => (
              <Table.Tr key={d.rule}>
                <Table.Th scope="row">
                  {d.rule}
                  <Text size="sm" fw={400}>
                    {schema.data?.entities.find((e) => e.name === d.entity)?.plural ?? d.entity}
                  </Text>
                </Table.Th>
                <Table.Td ta="right">{d.count.toLocaleString(i18n.locale)}</Table.Td>
                <Table.Td>
                  {verbs[d.action] ?? d.action}, {d.active ? i18n.t("on") : i18n.t("off: only a preview")}
                </Table.Td>
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      )}
      <Anchor component={Link} to="/retention_rule" size="sm">
        {i18n.t("Change the rules")}
      </Anchor>
    </Stack>
  );
}
