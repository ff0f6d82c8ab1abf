import { i18n } from "@lingui/core";
import {
  Alert,
  Button,
  Checkbox,
  FileInput,
  Group,
  Modal,
  MultiSelect,
  Select,
  Stack,
  Text,
  TextInput,
} from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api, withRevision } from "../../api/client";
import { useHasPrivilege } from "../../api/currentUser";
import { queryClient, schemaQuery, useEntity, useSchema } from "../../api/hooks";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { pathOptions } from "../../ui/filter/allPaths";
import { fieldsOf, nestedField, partsOf } from "../../ui/filter/paths";
import { AnchorLink } from "../../ui/links";
import { EmptyState, Panel } from "../../ui/Panel";
import { BasisNote, coverageText } from "../../ui/report/Coverage";
import { Analysis } from "./Analysis";
import { DataTable } from "./DataTable";
import { formatNumber, formatPercent } from "./format";

type Table = Api["ReferenceTable"];

// useJoinable returns the fields that can hold a key, each named ENTITY.FIELD.
function useJoinable() {
  const entities = useSchema().data?.entities.filter((e) => !e.system && !e.retired && !e.reference) ?? [];
  return entities.flatMap((e) =>
    fieldsOf(e)
      .flatMap((f) => (["text", "choice", "integer", "email"].includes(f.kind) ? [f] : partsOf(f)))
      .map((f) => ({ ...nestedField(e, f), searchOnly: !["account", "lead"].includes(e.name) })),
  );
}

// ReferenceTables lists the imported external data, and how many records each table matches.
export function ReferenceTables() {
  const isAdmin = useHasPrivilege("administer");
  const [dialog, setDialog] = useState<{ table?: Table }>();
  const [result, setResult] = useState<Api["ReferenceImport"]>();
  const query = useQuery({
    queryKey: ["analysis", "reference-tables"],
    queryFn: ({ signal }) => api.getResponse("/analytics/reference-tables", { signal }).then(withRevision),
    staleTime: 0,
    refetchOnWindowFocus: false,
  });
  const onImported = async (imported: Api["ReferenceImport"]) => {
    await Promise.all([query.refetch(), queryClient.invalidateQueries(schemaQuery)]);
    setResult(imported);
    setDialog(undefined);
  };
  return (
    <Stack gap="sm">
      {isAdmin && (
        <Group>
          <Button size="xs" onClick={() => setDialog({})}>
            {i18n.t("Import a table")}
          </Button>
        </Group>
      )}
      {result && <ImportResult {...result} />}
      <Analysis query={query}>
        {({ items }) =>
          items.length === 0 ? (
            <EmptyState
              icon="trend"
              title={i18n.t("No reference tables")}
              hint={i18n.t(
                "An administrator can import external data, such as income by postal code, for use in filters, reports and models.",
              )}
            />
          ) : (
            items.map((table) => (
              <TablePanel key={table.name} table={table} onReplace={isAdmin ? () => setDialog({ table }) : undefined} />
            ))
          )
        }
      </Analysis>
      {dialog && <ImportDialog table={dialog.table} onClose={() => setDialog(undefined)} onImported={onImported} />}
    </Stack>
  );
}

const ImportResult = ({ created, updated, deleted, duplicates, duplicate_keys, warnings }: Api["ReferenceImport"]) => (
  <Alert role="status" color={duplicates > 0 || warnings ? "yellow" : "green"}>
    <div>
      {i18n.t("Rows created: {created}, updated: {updated}, deleted: {deleted}", { created, updated, deleted })}
    </div>
    {duplicates > 0 && (
      <div>
        {i18n.t("Rows skipped for a duplicate key: {duplicates} ({keys})", {
          duplicates,
          keys: duplicate_keys.join(", "),
        })}
      </div>
    )}
    {warnings?.join(" ")}
  </Alert>
);

function TablePanel({ table, onReplace }: { table: Table; onReplace?: () => void }) {
  const entity = useEntity(table.name);
  const joinable = useJoinable();
  const title = entity?.label ?? table.name;
  const listLink = (name: string, text: string, filter?: string) => (
    <AnchorLink size="sm" to="/$entity" params={{ entity: name }} search={{ filter }}>
      {text}
    </AnchorLink>
  );
  return (
    <Panel
      title={title}
      actions={
        <>
          {listLink(table.name, i18n.t("Rows: {count}", { count: formatNumber(table.rows) }))}
          {onReplace && (
            <Button size="xs" variant="default" onClick={onReplace}>
              {i18n.t("Import again")}
            </Button>
          )}
        </>
      }
    >
      <Text size="sm" c="dimmed">
        {entity?.fields
          .filter((f) => !f.retired)
          .map((f) => f.label)
          .join(", ")}
      </Text>
      <DataTable
        label={title}
        rows={table.joins}
        columns={[
          {
            label: i18n.t("Joined to"),
            cell: (j) => joinable.find((f) => f.name === `${j.entity}.${j.field}`)?.label ?? j.field,
          },
          {
            label: i18n.t("Match rate"),
            cell: (j) => formatPercent(j.records > 0 ? j.matched / j.records : undefined, 1),
          },
          {
            label: i18n.t("With a row"),
            cell: (j) => listLink(j.entity, formatNumber(j.matched), `${j.name}.${table.key} != null`),
          },
          {
            label: i18n.t("Without a row"),
            cell: (j) => listLink(j.entity, formatNumber(j.records - j.matched), `${j.name}.${table.key} == null`),
          },
          { label: i18n.t("Unmatched values"), text: true, cell: (j) => j.unmatched.join(", ") },
        ]}
      />
      <BasisNote text={coverageText(table.joins.find((j) => j.coverage))} />
    </Panel>
  );
}

function ImportDialog({
  table,
  onClose,
  onImported,
}: {
  table?: Table;
  onClose: () => void;
  onImported: (result: Api["ReferenceImport"]) => Promise<void>;
}) {
  const joinable = useJoinable();
  const joinNames = new Map(table?.joins.map((j) => [`${j.entity}.${j.field}`, j.name]));
  const [file, setFile] = useState<File | null>(null);
  const [name, setName] = useState(table?.name ?? "");
  const [key, setKey] = useState("");
  const [joins, setJoins] = useState([...joinNames.keys()]);
  const [decimals, setDecimals] = useState<"point" | "comma" | null>(null);
  const [keepFirst, setKeepFirst] = useState(false);
  const existing = useEntity(name);
  // Each join of an entity needs its own name.
  const named = (path: string) => {
    const [entity, field] = path.split(".");
    const isFirst = joins.find((other) => other.startsWith(`${entity}.`)) === path;
    return `${joinNames.get(path) ?? (isFirst ? name : `${field}_${name}`)}=${path}`;
  };
  const upload = useMutation({
    mutationFn: (body: File) =>
      api.put("/analytics/reference-tables/{name}", {
        path: { name },
        body,
        query: { key, join: joins.map(named).join(","), decimals: decimals ?? undefined, keep_first: keepFirst },
      }),
    onSuccess: onImported,
  });
  const isTaken = !table && upload.isIdle && existing && !existing.retired;
  return (
    <Modal opened onClose={onClose} title={table ? i18n.t("Import again") : i18n.t("Import a table")}>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          if (file) upload.mutate(file);
        }}
      >
        <Stack gap="sm">
          <FileInput
            label={i18n.t("CSV or XLSX file")}
            description={table && i18n.t("Rows that are not in the file are deleted.")}
            accept=".csv,.tsv,.txt,.xlsx"
            value={file}
            onChange={setFile}
            required
          />
          {!table && (
            <>
              <TextInput
                label={i18n.t("Name")}
                placeholder="demographics"
                required
                value={name}
                error={isTaken && i18n.t("This name is already in use.")}
                onChange={(e) => {
                  upload.reset();
                  setName(e.currentTarget.value.toLowerCase().replace(/\W/g, "_"));
                }}
              />
              <TextInput
                label={i18n.t("Key column")}
                placeholder={i18n.t("First column")}
                value={key}
                onChange={(e) => setKey(e.currentTarget.value)}
              />
            </>
          )}
          <MultiSelect
            label={i18n.t("Joined to")}
            description={i18n.t("The fields that hold the key, such as a postal code")}
            withAsterisk
            {...pathOptions(joinable)}
            value={joins}
            onChange={setJoins}
          />
          <Select
            label={i18n.t("Decimal separator")}
            placeholder={i18n.t("Automatic")}
            data={[
              { value: "point", label: "1,234.5" },
              { value: "comma", label: "1.234,5" },
            ]}
            value={decimals}
            onChange={setDecimals}
          />
          <Checkbox
            label={i18n.t("Keep the first row if a key is repeated")}
            checked={keepFirst}
            onChange={(e) => setKeepFirst(e.currentTarget.checked)}
          />
          {upload.error && <ErrorAlert error={upload.error} />}
          <Group justify="flex-end">
            <Button variant="default" onClick={onClose}>
              {i18n.t("Cancel")}
            </Button>
            <Button type="submit" loading={upload.isPending} disabled={!file || joins.length === 0 || isTaken}>
              {i18n.t("Import")}
            </Button>
          </Group>
        </Stack>
      </form>
    </Modal>
  );
}
