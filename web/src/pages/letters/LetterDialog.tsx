import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Group, Modal, NativeSelect, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { serverText } from "../../api/errorText";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { missingNote } from "../templates/TextPreview";
import { emptyText, LetterText, mergeText, savePdf } from "./LetterText";

interface Props {
  selection: { entity: string; records?: string[]; filter?: string; sort?: string };
  name: string; // file name without the extension
  onClose: () => void;
}

// LetterDialog runs a mail merge for a record or a list.
export function LetterDialog({ selection, name, onClose }: Props) {
  const [text, setText] = useState(emptyText);
  const [side, setSide] = useState("");
  const body = { ...selection, ...mergeText(text), window: (["left", "right"] as const).find((s) => s === side) };
  const merge = useMutation({
    mutationFn: (request: { path: "/letters" | "/letters/preview"; body: typeof body }) =>
      api.post(request.path, { body: request.body }),
    onSuccess: ({ pdf }) => pdf && savePdf(pdf, name),
  });
  const result = JSON.stringify(merge.variables?.body) === JSON.stringify(body) ? merge.data : undefined;
  const logged = merge.variables?.path === "/letters" && merge.data?.pdf;
  const single = selection.records?.length === 1;
  const button = (path: "/letters" | "/letters/preview") => ({
    onClick: () => merge.mutate({ path, body }),
    disabled: !mergeText(text) || merge.isPending,
    loading: merge.isPending && merge.variables.path === path,
  });
  return (
    <Modal
      opened
      size="lg"
      onClose={onClose}
      closeOnClickOutside={false}
      closeOnEscape={!text.html || Boolean(logged)}
      title={single ? i18n.t("Write letter") : i18n.t("Mail merge")}
    >
      {logged ? (
        <Stack gap="sm">
          <Outcome entity={selection.entity} result={merge.data} logged />
          <Group justify="end" gap="xs">
            <Button variant="default" onClick={() => savePdf(logged, name)}>
              {i18n.t("Download PDF")}
            </Button>
            <Button autoFocus onClick={onClose}>
              {i18n.t("Done")}
            </Button>
          </Group>
        </Stack>
      ) : (
        <Stack gap="sm">
          <LetterText entity={selection.entity} record={selection.records?.[0]} text={text} onChange={setText} />
          <NativeSelect
            label={i18n.t("Envelope window")}
            value={side}
            onChange={(e) => setSide(e.currentTarget.value)}
            data={[
              { value: "", label: i18n.t("Standard for your country") },
              { value: "left", label: i18n.t("On the left") },
              { value: "right", label: i18n.t("On the right") },
            ]}
          />
          <ErrorAlert error={merge.error} />
          <Outcome entity={selection.entity} result={result} />
          <Group justify="end" gap="xs">
            <Button variant="default" {...button("/letters/preview")}>
              {i18n.t("Preview")}
            </Button>
            <Button {...button("/letters")}>{single ? i18n.t("Create letter") : i18n.t("Create letters")}</Button>
          </Group>
        </Stack>
      )}
    </Modal>
  );
}

function Outcome({ entity, result, logged }: { entity: string; result?: Api["MailMerge"]; logged?: boolean }) {
  if (!result) return null;
  const n = result.letters?.length ?? 0;
  const reasons: Record<string, string> = {
    no_address: i18n.t("No complete postal address"),
    not_exportable: i18n.t("You cannot export this record"),
  };
  const notice = (title: string, rows: { record: string; title?: string; note: string }[] = []) =>
    rows.length > 0 && (
      <Alert color="orange" title={`${title} (${rows.length})`}>
        <Stack gap={4} mah={160} style={{ overflowY: "auto" }}>
          {rows.map((row) => (
            <div key={row.record}>
              <Anchor inherit underline="always" href={`/app/${entity}/${row.record}`} target="_blank">
                {row.title ?? row.record}
              </Anchor>
              : {row.note}
            </div>
          ))}
        </Stack>
      </Alert>
    );
  return (
    <>
      <Text role="status" fw={600}>
        {logged
          ? i18n.t("{n, plural, one {# letter added to the timeline} other {# letters added to the timeline}}", { n })
          : i18n.t("{n, plural, one {# letter can be created} other {# letters can be created}}", { n })}
      </Text>
      {notice(
        i18n.t("Records without a letter"),
        result.skipped?.map((s) => ({ ...s, note: reasons[s.reason] ?? serverText(s.message) })),
      )}
      {notice(
        i18n.t("Letters with empty fields"),
        result.letters?.flatMap((l) => (l.missing ? [{ ...l, note: missingNote(l.missing) }] : [])),
      )}
    </>
  );
}
