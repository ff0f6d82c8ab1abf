import { i18n } from "@lingui/core";
import { Alert } from "@mantine/core";
import { serverText } from "../../api/errorText";
import { formatDateTime } from "../../ui/format";
import { AnchorLink } from "../../ui/links";

// MailBanner tells an admin that the company's mail server takes no email.
export function MailBanner({ error, since }: { error: string; since: string }) {
  const title = i18n.t("The mail server has not accepted email since {time}", { time: formatDateTime(since) });
  return (
    <Alert color="yellow" mb="md" role="status" title={title}>
      <div>{serverText(error)}</div>
      <AnchorLink to="/admin/email" size="sm" underline="always">
        {i18n.t("Outgoing email")}
      </AnchorLink>
    </Alert>
  );
}
