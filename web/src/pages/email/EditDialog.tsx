import { i18n } from "@lingui/core";
import { TextInput } from "@mantine/core";
import { useSetState } from "@mantine/hooks";
import { api } from "../../api/client";
import { type Email, refreshEmails, useEmail } from "../../api/email";
import { attachFile } from "../../api/files";
import { extractImages } from "../../api/inlineImages";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { RichText } from "../../ui/RichText";
import { splitAddresses } from "./addresses";
import css from "./email.module.css";
import { Recipients } from "./Recipients";

// EditDialog corrects a draft or a failed email on the timeline. Its attachments stay.
export function EditDialog({ id, onClose }: { id: string; onClose: () => void }) {
  const { data, error } = useEmail(id);
  return data ? <Form email={data} onClose={onClose} /> : <ErrorAlert error={error} />;
}

function Form({ email, onClose }: { email: Email; onClose: () => void }) {
  const [body, change] = useSetState({
    to: splitAddresses(email.to ?? ""),
    cc: splitAddresses(email.cc ?? ""),
    bcc: splitAddresses(email.bcc ?? ""),
    subject: email.subject,
    html: email.source_html ?? email.html + (email.quoted_html ?? ""),
  });
  const save = async () => {
    const { html, images } = extractImages(body.html);
    await api.put("/emails/{id}", { path: { id: email.id }, body: { ...body, html } });
    for (const image of images) await attachFile("activity", email.id, image, () => {});
    await refreshEmails();
  };
  return (
    <ActionDialog title={i18n.t("Edit email")} label={i18n.t("Save")} action={save} onClose={onClose}>
      <div className={css.envelope}>
        <Recipients
          label={i18n.t({ id: "label/To", message: "To" })}
          value={body.to}
          onChange={(to) => change({ to })}
        />
        <Recipients
          label={i18n.t({ id: "label/Cc", message: "Cc" })}
          value={body.cc}
          onChange={(cc) => change({ cc })}
        />
        <Recipients
          label={i18n.t({ id: "label/Bcc", message: "Bcc" })}
          value={body.bcc}
          onChange={(bcc) => change({ bcc })}
        />
        <TextInput
          label={i18n.t("Subject")}
          value={body.subject}
          onChange={(e) => change({ subject: e.currentTarget.value })}
        />
      </div>
      <RichText label={i18n.t("Message")} hideLabel images value={body.html} onChange={(html) => change({ html })} />
    </ActionDialog>
  );
}
