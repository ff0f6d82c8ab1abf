import { i18n } from "@lingui/core";
import { Autocomplete, Button, Group, Select, Stack, Text } from "@mantine/core";
import { type FormEvent, useState } from "react";
import { useHasPrivilege } from "../../api/currentUser";
import { useSchema } from "../../api/hooks";
import { useUsers } from "../../api/records";
import { useServiceAccounts } from "../../api/serviceAccounts";
import type { Item } from "../../api/types";
import { DateInput } from "../../ui/DateInput";
import { HeadOfficeNotice } from "../../ui/HeadOffice";
import { PageHeader } from "../../ui/Panel";
import { UndoPreview } from "./UndoPreview";

const userLabel = (user: Item) => `${user.name} (${user.email})`;

// UndoPage reverts what a user or API key changed in a period, within the caller's permissions.
export function UndoPage() {
  const [form, setForm] = useState({ by: "", since: "", until: "", entity: "" });
  const [previews, setPreviews] = useState(0); // since the form last changed
  const users = useUsers().data?.items.filter((user) => user.email) ?? [];
  const keys = useServiceAccounts(useHasPrivilege("administer")).data ?? [];
  const entities = useSchema().data?.entities.filter((e) => !e.system) ?? [];
  const set = (name: keyof typeof form) => (value: string | null) => {
    setForm({ ...form, [name]: value ?? "" });
    setPreviews(0);
  };
  const submit = (event: FormEvent) => {
    event.preventDefault();
    setPreviews(previews + 1);
  };
  const typed = form.by.trim();
  const isTyped = (text: unknown) => String(text).toLowerCase() === typed.toLowerCase();
  const named = users.filter((user) => isTyped(user.name) || isTyped(userLabel(user)));
  const by = named.length === 1 && !keys.some((key) => isTyped(key.name)) ? String(named[0]?.email) : typed;
  const instant = (text: string) => (text ? new Date(text).toISOString() : undefined);
  return (
    <Stack maw={1000}>
      <PageHeader title={i18n.t("Undo changes")} />
      <Text maw={720}>
        {i18n.t(
          "Later changes by other people are kept. Settings, changes of access, erasures, issued documents, and sent email are not undone.",
        )}
      </Text>
      <HeadOfficeNotice
        title={i18n.t("Use this page for changes that were made at this branch")}
        reason={i18n.t("Only head office has every step of the changes that were made elsewhere.")}
      />
      <form onSubmit={submit}>
        <Group align="end">
          <Autocomplete
            w={250}
            required
            label={i18n.t("User or API key")}
            placeholder={i18n.t("Choose or type a name")}
            value={form.by}
            onChange={set("by")}
            data={[
              { group: i18n.t("API keys"), items: keys.map((key) => key.name) },
              { group: i18n.t("Users"), items: users.map(userLabel) },
            ]}
          />
          <DateInput withTime required label={i18n.t("Start of period")} value={form.since} onChange={set("since")} />
          <DateInput withTime label={i18n.t("End of period (optional)")} value={form.until} onChange={set("until")} />
          <Select
            w={170}
            label={i18n.t("Object")}
            placeholder={i18n.t("All")}
            clearable
            searchable
            value={form.entity || null}
            onChange={set("entity")}
            data={entities.map((e) => ({ value: e.name, label: e.plural }))}
          />
          <Button type="submit">{i18n.t("Preview")}</Button>
        </Group>
      </form>
      {previews > 0 && (
        <UndoPreview
          key={previews}
          request={{ ...form, by, verb: "undo", since: instant(form.since), until: instant(form.until) }}
        />
      )}
    </Stack>
  );
}
