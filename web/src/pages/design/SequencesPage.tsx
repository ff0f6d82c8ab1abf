import { i18n } from "@lingui/core";
import { Alert, Anchor, Stack, Table, Text, Title } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { useSchema } from "../../api/hooks";

// SequencesPage lists the number sequences and links to the entities that define them.
export function SequencesPage() {
  const schema = useSchema();
  const numberedFields = (schema.data?.entities ?? [])
    .filter((entity) => !entity.retired)
    .flatMap((entity) => entity.fields.filter((f) => f.series && !f.retired).map((field) => ({ entity, field })));
  return (
    <Stack maw={800}>
      <Title order={1}>{i18n.t("Number sequences")}</Title>
      <Text>
        {i18n.t(
          "Each site numbers its records without gaps, even offline, for example {example}. To start a new sequence, add a text field with an auto-number prefix.",
          { example: "ORD-LISBON-000001" },
        )}
      </Text>
      {schema.error && <Alert color="red">{schema.error.message}</Alert>}
      <Table aria-label={i18n.t("Number sequences")}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Object")}</Table.Th>
            <Table.Th>{i18n.t("Field")}</Table.Th>
            <Table.Th>{i18n.t("Prefix")}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {numberedFields.map(({ entity, field }) => (
            <Table.Tr key={field.series}>
              <Table.Th scope="row">
                <Anchor component={Link} to={`/admin/entities/${entity.name}`} inherit>
                  {entity.label}
                </Anchor>
              </Table.Th>
              <Table.Td>{field.label}</Table.Td>
              <Table.Td>{field.series}</Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Stack>
  );
}
