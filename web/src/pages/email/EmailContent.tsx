import { i18n } from "@lingui/core";
import { Button, Group, Skeleton, Text } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { Suspense } from "react";
import { useEmail } from "../../api/email";
import { fileContentUrl } from "../../api/files";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { translateErased } from "../../ui/erased";
import { Icon } from "../../ui/Icon";
import { lazy } from "../../ui/lazy";
import { formatSize } from "../../ui/size";
import { FileState } from "../record/FileState";
import { WriterTag } from "./WriterTag";

export const MailBody = lazy(() => import("../../ui/MailBody").then((m) => ({ default: m.MailBody })));

// EmailContent shows the body and attachments of an email or fax, with the quoted text folded.
export function EmailContent({ id }: { id: string }) {
  const { data: email, error } = useEmail(id);
  const [showQuoted, quoted] = useDisclosure();
  const loading = <Skeleton height={40} aria-label={i18n.t("Loading")} />;
  if (!email) return error ? <ErrorAlert error={error} /> : loading;
  const awaited = email.images?.filter((image) => !image.local) ?? []; // the body loads each again when it arrives
  return (
    <Suspense fallback={loading}>
      <WriterTag actor={email.edited_by} edited />
      {email.blocked_images && (
        <Text component="div" size="xs" c="dimmed" mb={6}>
          <Icon name="shield" size={12} /> {i18n.t("Remote images are blocked, so that the sender cannot track you.")}
        </Text>
      )}
      <MailBody key={awaited.length} html={translateErased(email.html)} />
      {email.quoted_html && (
        <Button variant="subtle" size="compact-sm" fz="xs" ms={-8} aria-expanded={showQuoted} onClick={quoted.toggle}>
          {showQuoted ? i18n.t("Hide quoted text") : i18n.t("Show quoted text")}
        </Button>
      )}
      {showQuoted && <MailBody html={translateErased(email.quoted_html ?? "")} />}
      <Group gap={6}>
        {[...email.attachments, ...awaited].map((file) => (
          <Button
            key={file.id}
            component="a"
            href={fileContentUrl(file.id)}
            download={file.name}
            variant="default"
            size="xs"
            fw={400}
            leftSection={<Icon name="attachment" size={14} />}
          >
            {file.name} · {formatSize(file.size)}
            <FileState file={file} />
          </Button>
        ))}
      </Group>
    </Suspense>
  );
}
