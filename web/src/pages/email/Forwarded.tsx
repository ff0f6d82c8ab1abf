import { i18n } from "@lingui/core";
import { Checkbox, Fieldset, Stack } from "@mantine/core";
import { useEmail } from "../../api/email";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { MailBody } from "../../ui/MailBody";
import { formatSize } from "../../ui/size";

interface Props {
  id: string;
  omitted: string[]; // IDs of attachments
  onOmit: (ids: string[]) => void;
}

// Forwarded shows what the server adds to a forward, including the quoted text, and lets the user leave out attachments.
export function Forwarded({ id, omitted, onOmit }: Props) {
  const { data: email, error } = useEmail(id);
  if (!email) return <ErrorAlert error={error} />;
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
