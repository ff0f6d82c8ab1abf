import { i18n } from "@lingui/core";
import { Alert, Anchor, Stack, Table, Text, Title } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { useSchema } from "../../api/hooks";

// SeriesPage lists the number series, and leads to the fields that define them.
export function SeriesPage() {
  const schema = useSchema();
  const numbered = (schema.data?.entities ?? [])
    .filter((entity) => !entity.retired)
    .flatMap((entity) => entity.fields.filter((f) => f.series && !f.retired).map((field) => ({ entity, field })));
  return (
    <Stack maw={800}>
      <Title order={1}>{i18n.t("Number series")}</Title>
      <Text>
        {i18n.t(
          "Each site counts by itself, without gaps, also while its line is cut: {example}. A new text field can begin a new series.",
          { example: "ORD-LISBON-000001" },
        )}
      </Text>
      {schema.error && <Alert color="red">{schema.error.message}</Alert>}
      <Table aria-label={i18n.t("Number series")}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Kind of record")}</Table.Th>
            <Table.Th>{i18n.t("Field")}</Table.Th>
            <Table.Th>{i18n.t("Numbers begin with")}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {numbered.map(({ entity, field }) => (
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
