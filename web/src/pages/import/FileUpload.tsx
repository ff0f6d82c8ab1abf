import { i18n } from "@lingui/core";
import { Alert, Button, FileButton, Group, Paper, Progress, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type DragEvent, useEffect, useRef, useState } from "react";
import { type Job, uploadImportFile } from "../../api/imports";
import classes from "./import.module.css";
import { importText } from "./settings";

// FileUpload uploads a dropped or selected file to the server.
export function FileUpload({ onUploaded }: { onUploaded: (job: Job) => void }) {
  const [isDragOver, setDragOver] = useState(false);
  const [progress, setProgress] = useState(0);
  const abortController = useRef<AbortController>(undefined);
  useEffect(() => () => abortController.current?.abort(), []);
  const uploadFile = useMutation({
    mutationFn: (file: File) => {
      abortController.current = new AbortController();
      setProgress(0);
      return uploadImportFile(file, file.name, setProgress, abortController.current.signal);
    },
    onSuccess: onUploaded,
  });
  const startUpload = (file?: File | null) => {
    if (file && !uploadFile.isPending) uploadFile.mutate(file);
  };
  const onDrop = (event: DragEvent) => {
    event.preventDefault();
    setDragOver(false);
    startUpload(event.dataTransfer.files[0]);
  };
  const percent = Math.round(progress * 100);
  const name = uploadFile.variables?.name ?? "";
  const failed = uploadFile.error && uploadFile.error.name !== "AbortError";
  return (
    <Paper
      withBorder
      p="xl"
      className={classes.drop}
      data-over={isDragOver || undefined}
      onDragOver={(e) => {
        e.preventDefault();
        setDragOver(true);
      }}
      onDragLeave={() => setDragOver(false)}
      onDrop={onDrop}
    >
      {uploadFile.isPending ? (
        <Stack gap="xs" w="100%">
          <Text role="status">
            {progress < 1 ? i18n.t("Uploading {name}…", { name }) : i18n.t("Processing {name}…", { name })}
          </Text>
          <Progress value={percent} aria-label={i18n.t("{percent}% uploaded", { percent })} />
          <Group justify="space-between">
            <Text size="sm">{i18n.t("{percent}% uploaded", { percent })}</Text>
            <Button variant="default" size="xs" onClick={() => abortController.current?.abort()}>
              {i18n.t("Cancel")}
            </Button>
          </Group>
        </Stack>
      ) : (
        <Stack align="center" gap="xs">
          <Text fw={600}>{i18n.t("Drop a file here")}</Text>
          <FileButton onChange={startUpload} accept=".csv,.txt,.tsv,.xlsx,.vcf,.vcard,.ics,.vcs">
            {(props) => <Button {...props}>{i18n.t("Choose file…")}</Button>}
          </FileButton>
          <Text size="sm" ta="center">
            {i18n.t(
              "Upload a spreadsheet (Excel or CSV), contacts (vCard) or a calendar file. Nothing is imported until you confirm.",
            )}
          </Text>
        </Stack>
      )}
      {failed && (
        <Alert color="red" mt="md" title={i18n.t("Could not upload {name}", { name })}>
          {importText(uploadFile.error.message)}
        </Alert>
      )}
    </Paper>
  );
}
