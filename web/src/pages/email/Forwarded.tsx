import { i18n } from "@lingui/core";
import { Checkbox, Fieldset, Stack } from "@mantine/core";
import type { EmailDraft } from "../../api/email";
import { MailBody } from "../../ui/MailBody";
import { formatSize } from "../../ui/size";

interface Props {
  email: NonNullable<EmailDraft["original"]>;
  omitted: string[]; // IDs of attachments
  onOmit: (ids: string[]) => void;
}

// Forwarded shows what the server adds to a forward, including the quoted text, and lets the user leave out attachments.
export function Forwarded({ email, omitted, onOmit }: Props) {
  return (
    <Fieldset legend={i18n.t("Forwarded message")} p="xs" miw={0}>
      <Stack gap="xs" mah={220} tabIndex={0} style={{ overflowY: "auto" }}>
        {email.attachments.map((file) => (
          <Checkbox
            key={file.id}
            label={`${file.name} · ${formatSize(file.size)}`}
            checked={!omitted.includes(file.id)}
            onChange={(e) =>
              onOmit(e.currentTarget.checked ? omitted.filter((o) => o !== file.id) : [...omitted, file.id])
            }
          />
        ))}
        <div>
          <MailBody html={email.html + (email.quoted_html ?? "")} />
        </div>
      </Stack>
    </Fieldset>
  );
}
