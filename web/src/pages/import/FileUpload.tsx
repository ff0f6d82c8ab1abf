import { i18n } from "@lingui/core";
import { Button, FileButton, Group, Paper, Progress, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { fromEvent } from "file-selector";
import { type DragEvent, useEffect, useRef, useState } from "react";
import { type Job, uploadImportFile } from "../../api/imports";
import { ErrorAlert } from "../../ui/ErrorAlert";
import classes from "./import.module.css";
import { type PickedFile, packFiles } from "./packFiles";
import { importText } from "./settings";

const folderInput = { type: "file", webkitdirectory: "" };

// FileUpload uploads a file, several files or a folder, which the user drops or selects.
export function FileUpload({ onUploaded }: { onUploaded: (job: Job) => void }) {
  const [isDragOver, setDragOver] = useState(false);
  const [progress, setProgress] = useState(0);
  const [name, setName] = useState(""); // of the upload; "" while the files are read
  const abortController = useRef<AbortController>(undefined);
  useEffect(() => () => abortController.current?.abort(), []);
  const uploadFile = useMutation({
    mutationFn: async (files: PickedFile[] | Promise<PickedFile[]>) => {
      abortController.current = new AbortController();
      const { signal } = abortController.current;
      setProgress(0);
      setName("");
      const file = await packFiles(await files, signal);
      signal.throwIfAborted();
      setName(file.name);
      return uploadImportFile(file, file.name, setProgress, signal);
    },
    onSuccess: onUploaded,
  });
  const onDrop = (event: DragEvent) => {
    event.preventDefault();
    setDragOver(false);
    if (uploadFile.isPending || !event.dataTransfer.types.includes("Files")) return;
    uploadFile.mutate(fromEvent(event) as Promise<PickedFile[]>);
  };
  const percent = Math.round(progress * 100);
  const status = progress < 1 ? i18n.t("Uploading {name}…", { name }) : i18n.t("Processing {name}…", { name });
  const failed = uploadFile.error && !abortController.current?.signal.aborted;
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
          <Text role="status">{name ? status : i18n.t("Reading the files…")}</Text>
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
          <Text fw={600}>{i18n.t("Drop files or a folder here")}</Text>
          <Group gap="xs" justify="center">
            <FileButton multiple onChange={uploadFile.mutate} accept=".zip,.csv,.txt,.tsv,.xlsx,.vcf,.vcard,.ics,.vcs">
              {(props) => <Button {...props}>{i18n.t("Choose files…")}</Button>}
            </FileButton>
            <FileButton multiple onChange={uploadFile.mutate} inputProps={folderInput}>
              {(props) => (
                <Button variant="default" {...props}>
                  {i18n.t("Choose folder…")}
                </Button>
              )}
            </FileButton>
          </Group>
          <Text size="sm" ta="center">
            {i18n.t(
              "Upload a spreadsheet (Excel or CSV), contacts (vCard) or a calendar file. Nothing is imported until you confirm.",
            )}
          </Text>
          <Text size="sm" ta="center">
            {i18n.t(
              "To move from Salesforce, HubSpot, Pipedrive, Dynamics 365, or another Tradepost, upload the whole export at once.",
            )}
          </Text>
        </Stack>
      )}
      {failed && (
        <ErrorAlert
          error={importText(uploadFile.error.message)}
          mt="md"
          title={name && i18n.t("Could not upload {name}", { name })}
        />
      )}
    </Paper>
  );
}
