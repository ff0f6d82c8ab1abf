import { i18n } from "@lingui/core";
import { Button, Group, Modal, Stack, Text, TextInput } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { hasPdf } from "./entities";
import { emptyText, LetterText, mergeText, savePdf } from "./LetterText";

// FaxDialog faxes a sales document, or a letter about another record.
export function FaxDialog(props: { entity: string; record: string; title: string; onClose: () => void }) {
  const { entity, record, title, onClose } = props;
  const [text, setText] = useState(emptyText);
  const [typedNumber, setTypedNumber] = useState<string>();
  const proposal = useQuery({
    queryKey: ["trial", "fax", entity, record],
    queryFn: ({ signal }) => api.post("/faxes/preview", { body: { entity, record, html: "<p></p>" }, signal }),
    retry: false,
    gcTime: 0,
  });
  const number = typedNumber ?? proposal.data?.number ?? "";
  const fax = useMutation({
    mutationFn: (path: "/faxes" | "/faxes/preview") =>
      api.post(path, { body: { entity, record, number, ...mergeText(text) } }),
    onSuccess: (result) => {
      if (result.pdf) return savePdf(result.pdf, title);
      notifications.show({ message: i18n.t("Fax to {number} queued", { number: result.number }) });
      onClose();
    },
  });
  const ready = !fax.isPending && (hasPdf(entity) || mergeText(text) !== undefined);
  return (
    <Modal
      opened
      size="lg"
      onClose={onClose}
      closeOnClickOutside={false}
      closeOnEscape={!text.html}
      title={i18n.t("Send fax")}
    >
      <Stack gap="sm">
        <TextInput
          data-autofocus
          type="tel"
          label={i18n.t("Fax number")}
          value={number}
          onChange={(e) => setTypedNumber(e.currentTarget.value)}
        />
        {hasPdf(entity) ? (
          <Text size="sm">{i18n.t("The fax contains the PDF of {title}.", { title })}</Text>
        ) : (
          <LetterText entity={entity} record={record} text={text} onChange={setText} />
        )}
        <ErrorAlert error={fax.error ?? proposal.error} />
        <Group justify="end" gap="xs">
          <Button variant="default" disabled={!ready} onClick={() => fax.mutate("/faxes/preview")}>
            {i18n.t("Preview")}
          </Button>
          <Button disabled={!ready || !number} loading={fax.isPending} onClick={() => fax.mutate("/faxes")}>
            {i18n.t("Send fax")}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
