import { i18n } from "@lingui/core";
import { Badge, Button, Card, Group, SimpleGrid, Stack, Text, Textarea, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { type ChangeEvent, useState } from "react";
import { api, Problem } from "../../api/client";
import { serverText } from "../../api/errorText";
import { queryClient } from "../../api/hooks";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { PageHeader, RowsSkeleton } from "../../ui/Panel";
import { useUnsavedWarning } from "../../ui/unsavedChanges";

type Input = Api["MirrorInput"];
type Status = Api["MirrorStatus"];

const queryKey = ["mirror"];
const capitalize = (text: string) => text.replace(/^./, (first) => first.toUpperCase());

// MirrorPage sets up the copy of the records in the company's PostgreSQL database, and shows its status.
export function MirrorPage() {
  const isMaster = useIsMaster();
  const { data, error } = useQuery({
    queryKey,
    queryFn: ({ signal }) => api.get("/mirror", { signal }),
    enabled: isMaster === true,
    refetchInterval: (query) => (query.state.data?.url ? 2000 : false),
  });
  return (
    <Stack maw={720} gap="sm">
      <PageHeader title={i18n.t("PostgreSQL mirror")} />
      <HeadOfficeNotice reason="" />
      {error && <ErrorAlert error={error} />}
      {!data && !error && isMaster !== false && <RowsSkeleton />}
      {data && <MirrorProgress status={data} />}
      {data && <MirrorForm status={data} />}
    </Stack>
  );
}

function MirrorProgress({ status }: { status: Status }) {
  if (status.state === "off") return null;
  const [color, label] = {
    copying: ["blue", i18n.t("Copying")],
    following: ["green", i18n.t("Up to date")],
    behind: ["yellow", i18n.t("Catching up")],
    failed: ["red", i18n.t("Failed")],
  }[status.state];
  return (
    <Card withBorder>
      <Stack gap="sm">
        <Group>
          <Badge color={color} role="status">
            {label}
          </Badge>
          <Text size="sm">{i18n.t("Lag: {seconds, number} s", { seconds: Math.round(status.lag_seconds) })}</Text>
          {status.tables_left > 0 && (
            <Text size="sm">{i18n.t("Rows copied: {rows, number}", { rows: status.rows_copied })}</Text>
          )}
        </Group>
        {status.error && <ErrorAlert error={capitalize(serverText(status.error))} />}
        {status.warnings?.map((warning) => (
          <Text key={warning} size="sm">
            {capitalize(serverText(warning))}
          </Text>
        ))}
      </Stack>
    </Card>
  );
}

function MirrorForm({ status: { url, schema, service_account, ca_certificate } }: { status: Status }) {
  const [draft, setDraft] = useState<Input>();
  const [removing, setRemoving] = useState(false);
  const values: Input = { url, schema, service_account, ca_certificate, ...draft };
  const reload = () => queryClient.invalidateQueries({ queryKey }).then(() => setDraft(undefined));
  const save = useMutation({ mutationFn: () => api.put("/mirror", { body: values }).then(reload) });
  useUnsavedWarning(draft !== undefined && !save.isPending);
  const problem = save.error instanceof Problem ? save.error : undefined;
  const input = (name: keyof Input) => ({
    value: values[name] ?? "",
    onChange: (e: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) =>
      setDraft({ ...draft, [name]: e.currentTarget.value }),
    error: problem?.item === name,
    autoComplete: "off",
    spellCheck: false,
  });
  const kept = url && i18n.t("Leave empty to keep it");
  return (
    <Card withBorder>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          save.mutate();
        }}
      >
        <Stack>
          <Text size="sm">
            {i18n.t(
              "The mirror copies what its service account may export, by default all records without encrypted fields. Queries in PostgreSQL are not in the audit log.",
            )}
          </Text>
          <TextInput
            {...input("url")}
            label={i18n.t("Database URL")}
            placeholder="postgres://user@db.example.com:5432/analytics"
            required
          />
          <SimpleGrid cols={{ base: 1, sm: 2 }}>
            <TextInput
              {...input("password")}
              type="password"
              autoComplete="new-password"
              label={i18n.t("Password")}
              placeholder={kept}
            />
            <TextInput {...input("schema")} label={i18n.t("Schema")} placeholder={schema ?? "tradepost"} />
            <TextInput
              {...input("service_account")}
              label={i18n.t("Service account")}
              placeholder={service_account ?? "mirror"}
            />
            <TextInput {...input("role")} label={i18n.t("Role")} placeholder={kept ?? "mirror"} />
          </SimpleGrid>
          <Textarea
            {...input("ca_certificate")}
            label={i18n.t("CA certificate")}
            description={i18n.t("Only if a private authority issued the server's certificate")}
          />
          {save.error && <ErrorAlert error={capitalize(problem?.text ?? save.error.message)} />}
          <Group>
            <Button type="submit" loading={save.isPending}>
              {i18n.t("Save and copy")}
            </Button>
            {url && (
              <Button variant="default" onClick={() => setRemoving(true)}>
                {i18n.t("Remove")}
              </Button>
            )}
          </Group>
        </Stack>
      </form>
      {removing && (
        <ActionDialog
          title={i18n.t("Remove the mirror?")}
          label={i18n.t("Remove")}
          action={() => api.delete("/mirror").then(reload)}
          onClose={() => setRemoving(false)}
        >
          <Text size="sm">{i18n.t("The tables stay in PostgreSQL. Changes and erasures no longer reach them.")}</Text>
        </ActionDialog>
      )}
    </Card>
  );
}
