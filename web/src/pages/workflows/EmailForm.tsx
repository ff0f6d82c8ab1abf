import { i18n } from "@lingui/core";
import { Checkbox, Select, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { mailboxesQuery } from "../../api/email";
import type { Entity } from "../../api/types";
import type { Step } from "../../api/workflows";
import { useTemplateNames } from "../campaigns/queries";
import { including, useRecipients } from "./choices";

interface Props {
  entity: Entity;
  step: Step;
  onChange: (change: Partial<Step>) => void;
  children: ReactNode; // the inputs for a subject and a body
}

// EmailForm holds the inputs for the content and the sender of an email step.
export function EmailForm({ entity, step, onChange, children }: Props) {
  const templates = useTemplateNames(entity.name);
  const mailboxes = useQuery(mailboxesQuery);
  const senders = (mailboxes.data ?? []).filter((box) => box.kind !== "personal").map((box) => box.address);
  const people = useRecipients(entity, false).flatMap((g) => g.items.filter((c) => !c.value.startsWith("role:")));
  return (
    <>
      <Select
        label={i18n.t("Template")}
        description={i18n.t("Each recipient gets the template in their language.")}
        data={including([], ...(templates.data ?? []), step.template)}
        value={step.template ?? null}
        onChange={(name) => onChange({ template: name ?? undefined, subject: undefined, body: undefined })}
        placeholder={i18n.t("None")}
        error={templates.error?.message}
        searchable
        clearable
      />
      {!step.template && children}
      <Select
        label={i18n.t("Sender")}
        data={including([], ...senders, step.from)}
        value={step.from ?? null}
        onChange={(from) => onChange({ from: from ?? undefined })}
        placeholder={i18n.t("Automatic")}
        error={mailboxes.error?.message}
        clearable
      />
      <Select
        label={i18n.t("Reply to")}
        data={including(people, ...senders, step.reply_to)}
        value={step.reply_to ?? null}
        onChange={(to) => onChange({ reply_to: to ?? undefined })}
        placeholder={i18n.t("Automatic")}
        clearable
        searchable
      />
      <Checkbox
        label={i18n.t("Marketing email")}
        description={i18n.t("Adds an unsubscribe link, and skips people who have opted out.")}
        checked={step.marketing ?? false}
        onChange={(e) => onChange({ marketing: e.currentTarget.checked || undefined, purpose: undefined })}
      />
      {step.marketing && (
        <TextInput
          label={i18n.t("Consent purpose")}
          description={i18n.t(
            "Recipients need an active consent for this purpose. Leave it empty if none is required.",
          )}
          value={step.purpose ?? ""}
          onChange={(e) => onChange({ purpose: e.currentTarget.value || undefined })}
        />
      )}
    </>
  );
}
