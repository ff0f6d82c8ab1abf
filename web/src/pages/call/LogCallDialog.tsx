import { i18n } from "@lingui/core";
import { Stack } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useRef, useState } from "react";
import { useEntity } from "../../api/hooks";
import type { RecordRef } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { ActivityComposer } from "../../ui/form/ActivityComposer";
import { FormContext } from "../../ui/form/context";
import { FormDialog } from "../../ui/form/FormDialog";
import { Input } from "../../ui/Input";
import { fieldsNamed } from "../../ui/labels";

// LogCallDialog logs a call with a contact, and optionally a follow-up task, from any page.
export function LogCallDialog({ onClose }: { onClose: () => void }) {
  const activity = useEntity("activity");
  const draft = useDraft("call/new/contact");
  const form = useRef<HTMLDivElement>(null);
  const [error, setError] = useState<string>();
  const [field] = activity ? fieldsNamed(activity, ["contact"]) : [];
  if (!activity || !field) return null;
  const contact = (draft.typed.contact ?? null) as RecordRef | null;
  return (
    <FormDialog title={i18n.t("Log call")} onClose={onClose}>
      <FormContext value={{ entity: "activity" }}>
        <Stack gap="xs" ref={form}>
          <Input
            field={{ ...field, required: true }}
            value={contact}
            error={error}
            focus
            onChange={(value) => {
              draft.type(field, value);
              setError(undefined);
              setTimeout(() => value && form.current?.querySelector("textarea")?.focus()); // after the picker has kept the focus
            }}
          />
          <ActivityComposer
            activity={activity}
            kind="call"
            draftKey="call/new"
            links={{ contact: contact?.id }}
            validate={() => {
              setError(contact ? undefined : i18n.t("This field is required."));
              return contact !== null;
            }}
            onSaved={() => {
              notifications.show({ message: i18n.t("Call with {name} logged", { name: contact?.title }) });
              draft.drop();
              onClose();
            }}
          />
        </Stack>
      </FormContext>
    </FormDialog>
  );
}
