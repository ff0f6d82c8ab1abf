import { i18n } from "@lingui/core";
import { Alert, Paper, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { Suspense } from "react";
import { api } from "../../api/client";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { lazy } from "../../ui/lazy";
import { hasDesign, MailFrame } from "../../ui/MailFrame";

const MailBody = lazy(() => import("../../ui/MailBody").then((m) => ({ default: m.MailBody })));

export const missingNote = (fields: string[]) => i18n.t("No value for {fields}", { fields: fields.join(", ") });

// TextPreview shows a text with the values of one record, and follows the text as it is typed.
export function TextPreview({ request }: { request: Api["MergePreviewRequest"] }) {
  const [body] = useDebouncedValue(JSON.stringify(request), 300);
  const { data, error } = useQuery({
    queryKey: ["trial", "merge", body],
    queryFn: ({ signal }) => api.post("/message_template/preview", { body: JSON.parse(body), signal }),
    placeholderData: keepPreviousData,
    retry: false,
    gcTime: 0,
  });
  if (error || !data) return <ErrorAlert error={error} />;
  return (
    <>
      <Paper withBorder p="sm">
        <Text fw={600} mb="xs">
          {data.subject}
        </Text>
        <Suspense>
          {hasDesign(data.html) ? (
            <MailFrame title={i18n.t("Preview")} html={data.html} remote />
          ) : (
            <MailBody html={data.html} />
          )}
        </Suspense>
      </Paper>
      {data.missing && <Alert color="orange">{missingNote(data.missing)}</Alert>}
    </>
  );
}
