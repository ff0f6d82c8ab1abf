import { i18n } from "@lingui/core";
import { Anchor, Badge, Button, Group, Modal, Select, Stack, Table, TextInput, Title } from "@mantine/core";
import { Link, useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { useDefinitions, useSchema } from "../../api/hooks";
import type { Entity } from "../../api/types";
import { firstOwn } from "../../shell/areas";
import { HeadOffice, useHeadOffice } from "../../ui/HeadOffice";
import { Buttons } from "./Buttons";
import { useProposal } from "./Review";
import { nameOf } from "./words";

// EntitiesPage lists what kinds of records there are.
export function EntitiesPage() {
  const schema = useSchema();
  const changeable = useHeadOffice();
  const [making, setMaking] = useState(false);
  const order = new Intl.Collator(i18n.locale);
  const all = (schema.data?.entities ?? []).filter((e) => !e.system).sort((a, b) => order.compare(a.label, b.label));
  return (
    <Stack maw={1000}>
      <Group justify="space-between">
        <Title order={1}>{i18n.t("Kinds of records")}</Title>
        {changeable && <Button onClick={() => setMaking(true)}>{i18n.t("New kind of record")}</Button>}
      </Group>
      <HeadOffice />
      <Kinds title={i18n.t("Your own")} entities={all.filter((e) => e.id >= firstOwn)} />
      <Kinds title={i18n.t("Those of every Tradepost")} entities={all.filter((e) => e.id < firstOwn)} />
      {making && <NewEntity onClose={() => setMaking(false)} />}
    </Stack>
  );
}

function Kinds({ title, entities }: { title: string; entities: Entity[] }) {
  if (entities.length === 0) return null;
  return (
    <section aria-label={title}>
      <Title order={2} size="h4" mb="xs">
        {title}
      </Title>
      <Table>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Name")}</Table.Th>
            <Table.Th visibleFrom="sm">{i18n.t("In files and programs")}</Table.Th>
            <Table.Th ta="right">{i18n.t("Fields")}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {entities.map((e) => (
            <Table.Tr key={e.name}>
              <Table.Td>
                <Anchor component={Link} to={`/admin/entities/${e.name}`}>
                  {e.plural}
                </Anchor>{" "}
                {e.retired && (
                  <Badge color="gray" variant="light" tt="none">
                    {i18n.t("out of use")}
                  </Badge>
                )}
              </Table.Td>
              <Table.Td visibleFrom="sm">{e.name}</Table.Td>
              <Table.Td ta="right">{e.fields.filter((f) => !f.retired).length}</Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </section>
  );
}

const everybody = "-";

function NewEntity({ onClose }: { onClose: () => void }) {
  const navigate = useNavigate();
  const definitions = useDefinitions();
  const spoken = useSchema();
  const { propose, fault, busy, review } = useProposal();
  const [label, setLabel] = useState("");
  const [plural, setPlural] = useState("");
  const [typedName, setName] = useState<string>();
  const [owner, setOwner] = useState<string | null>("account");
  const name = typedName ?? nameOf(label);
  const taken = definitions.data?.entities.some((e) => e.name === name);
  const at = (member: string) => (fault && (fault.member === member || fault.member === "") ? fault.text : undefined);
  const save = () => {
    const first = { name: "name", required: true, search: true };
    const shared = owner === everybody || owner === null;
    propose(
      {
        name,
        label,
        ...(plural ? { plural } : {}),
        ...(shared ? { home: "shared" } : {}),
        fields: shared ? [first] : [first, { name: owner, kind: "link", target: owner }],
      },
      () => navigate({ to: `/admin/entities/${name}` }),
    );
  };
  return (
    <Modal opened onClose={onClose} title={i18n.t("New kind of record")}>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          if (label && name && !taken) save();
        }}
      >
        <Stack>
          <TextInput
            label={i18n.t("What is one of them called?")}
            placeholder={i18n.t("Machine")}
            value={label}
            onChange={(e) => setLabel(e.currentTarget.value)}
            error={fault?.member === "label" && fault.text}
            maxLength={60}
            required
            data-autofocus
          />
          <TextInput
            label={i18n.t("And many of them?")}
            placeholder={i18n.t("Machines")}
            value={plural}
            onChange={(e) => setPlural(e.currentTarget.value)}
            error={fault?.member === "plural" && fault.text}
            maxLength={60}
          />
          <TextInput
            label={i18n.t("Name in files and programs")}
            description={i18n.t("Small letters, digits and _. It stays for good.")}
            value={name}
            onChange={(e) => setName(e.currentTarget.value)}
            error={taken ? i18n.t("There is a kind of records of that name.") : at("name")}
            required
          />
          <Select
            label={i18n.t("Each of them belongs to")}
            description={i18n.t(
              "Branches hold it together with that record. This cannot be changed once there are some.",
            )}
            data={[
              ...(spoken.data?.entities ?? [])
                .filter((e) => e.home === "root" && !e.system && !e.owned && !e.retired)
                .map((e) => ({ value: e.name, label: e.label })),
              { value: everybody, label: i18n.t("nothing: every branch has all of them") },
            ]}
            value={owner}
            onChange={setOwner}
            allowDeselect={false}
            searchable
          />
          <Buttons busy={busy} onClose={onClose} />
        </Stack>
      </form>
      {review}
    </Modal>
  );
}
