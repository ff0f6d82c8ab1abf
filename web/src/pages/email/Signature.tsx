import { i18n } from "@lingui/core";
import { Button, Checkbox, Group } from "@mantine/core";
import { Suspense, useState } from "react";
import { useSession } from "../../api/currentUser";
import { refreshEmails } from "../../api/email";
import { updateRecord } from "../../api/records";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { RichText } from "../../ui/RichText";
import { MailBody } from "./EmailContent";

interface Props {
  html: string;
  included?: boolean;
  onInclude?: (included: boolean) => void; // set in an email, which can go without the signature
}

// Signature shows and edits the signed-in user's signature.
export function Signature({ html, included = true, onInclude }: Props) {
  const user = useSession().data?.user;
  const [edited, setEdited] = useState<string>();
  if (!user) return null;
  return (
    <div>
      <Suspense>{html && included && <MailBody html={html} />}</Suspense>
      <Group gap="md">
        {html && onInclude && (
          <Checkbox
            label={i18n.t("Include signature")}
            checked={included}
            onChange={(e) => onInclude(e.currentTarget.checked)}
          />
        )}
        <Button variant="subtle" size="compact-sm" ms={-8} onClick={() => setEdited(html)}>
          {html ? i18n.t("Edit signature") : i18n.t("Add signature")}
        </Button>
      </Group>
      {edited !== undefined && (
        <ActionDialog
          title={i18n.t("Your signature")}
          label={i18n.t("Save")}
          action={() => updateRecord("user", user.id, "", { signature: edited || null }).then(refreshEmails)}
          onClose={() => setEdited(undefined)}
        >
          <RichText label={i18n.t("Your signature")} hideLabel autoFocus value={edited} onChange={setEdited} />
        </ActionDialog>
      )}
    </div>
  );
}
