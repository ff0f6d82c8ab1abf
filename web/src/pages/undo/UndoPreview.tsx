import { i18n } from "@lingui/core";
import { Alert, Button, Group, Skeleton, Stack, Table, Text, Title } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useId } from "react";
import { api, type PostBody } from "../../api/client";
import { serverText } from "../../api/errorText";
import { queryClient, useSchema } from "../../api/hooks";
import { runMassJob } from "../../api/mass";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";

const maxListed = 100; // the limit of the node's lists

// UndoPreview shows what an undo would revert and skip, and runs it on request.
export function UndoPreview({ request }: { request: PostBody<"/mass-updates"> }) {
  const preview = useQuery({
    queryKey: ["undo-preview", useId()],
    queryFn: () => api.post("/mass-updates/preview", { body: request }),
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
  });
  const undo = useMutation({
    mutationFn: () => runMassJob(request),
    onSettled: () => queryClient.invalidateQueries({ predicate: (query) => query.queryKey[0] !== "undo-preview" }),
  });
  if (preview.error) return <ErrorAlert error={preview.error} />;
  if (!preview.data) return <Skeleton height={120} aria-label={i18n.t("Loading")} />;
  const { matched, reversals = [] } = preview.data;
  const { skipped, kept } = undo.data ?? preview.data;
  const notUndone = kept + (undo.data?.failed ?? 0);
  return (
    <Stack>
      <ErrorAlert error={undo.error} />
      {undo.data && (
        <Alert color={notUndone > 0 ? "orange" : "green"} role="status">
          {i18n.t("{n, plural, one {# record was} other {# records were}} reverted.", { n: undo.data.changed })}
        </Alert>
      )}
      {matched === 0 && (
        <Text role="status">
          {i18n.t("There is nothing to undo for “{name}”. Check the name and the period.", { name: request.by })}
        </Text>
      )}
      {matched > 0 && !undo.data && (
        <Group>
          <Button color="red" loading={undo.isPending} onClick={() => undo.mutate()}>
            {i18n.t("{n, plural, one {Revert # record} other {Revert # records}}", { n: matched })}
          </Button>
        </Group>
      )}
      <ChangeTable
        title={i18n.t("Changes that stay: {n}", { n: notUndone })}
        detail={i18n.t("Reason")}
        rows={skipped.map((row) => ({ ...row, text: serverText(row.reason) }))}
      />
      {!undo.data && (
        <ChangeTable
          title={i18n.t("What will be reverted")}
          detail={i18n.t("Result")}
          rows={reversals.map((row) => ({ ...row, text: describe(row) }))}
        />
      )}
    </Stack>
  );
}

const describe = ({ action, from, to }: Api["Reversal"]) =>
  ({
    change: `${from || i18n.t("empty")} → ${to || i18n.t("empty")}`,
    delete: i18n.t("Deleted"),
    restore: i18n.t("Restored"),
    merge: i18n.t("Merged again"),
  })[action];

interface Row {
  id: string;
  entity: string;
  title?: string;
  field?: string;
  text: string;
}

function ChangeTable({ title, detail, rows }: { title: string; detail: string; rows: Row[] }) {
  const entities = useSchema().data?.entities;
  if (rows.length === 0) return null;
  return (
    <Stack gap="xs">
      <Title order={2} size="h4">
        {title}
      </Title>
      {rows.length === maxListed && <Text size="sm">{i18n.t("The first {n} are shown.", { n: maxListed })}</Text>}
      <Table aria-label={title} layout="fixed" style={{ overflowWrap: "anywhere" }}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th w="35%">{i18n.t("Record")}</Table.Th>
            <Table.Th w="20%">{i18n.t("Field")}</Table.Th>
            <Table.Th>{detail}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {rows.map((row) => {
            const entity = entities?.find((e) => e.name === row.entity);
            return (
              <Table.Tr key={`${row.id} ${row.field} ${row.text}`}>
                <Table.Td>
                  {row.title}{" "}
                  <Text span size="xs" c="dimmed">
                    {entity?.label}
                  </Text>
                </Table.Td>
                <Table.Td>{entity?.fields.find((f) => f.name === row.field)?.label}</Table.Td>
                <Table.Td>{row.text}</Table.Td>
              </Table.Tr>
            );
          })}
        </Table.Tbody>
      </Table>
    </Stack>
  );
}
