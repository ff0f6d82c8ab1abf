import { i18n } from "@lingui/core";
import { Alert, Button, FileButton, Group, Paper, Progress, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type DragEvent, useEffect, useRef, useState } from "react";
import { type Job, upload } from "../../api/imports";
import classes from "./import.module.css";
import { plain } from "./setup";

// DropFile brings a file to the node.
export function DropFile({ onTaken }: { onTaken: (job: Job) => void }) {
  const [over, setOver] = useState(false);
  const [part, setPart] = useState(0);
  const stop = useRef<AbortController>(undefined);
  useEffect(() => () => stop.current?.abort(), []);
  const send = useMutation({
    mutationFn: (file: File) => {
      stop.current = new AbortController();
      setPart(0);
      return upload(file, file.name, setPart, stop.current.signal);
    },
    onSuccess: onTaken,
  });
  const take = (file?: File | null) => {
    if (file && !send.isPending) send.mutate(file);
  };
  const drop = (event: DragEvent) => {
    event.preventDefault();
    setOver(false);
    take(event.dataTransfer.files[0]);
  };
  const percent = Math.round(part * 100);
  const name = send.variables?.name ?? "";
  const failed = send.error && send.error.name !== "AbortError";
  return (
    <Paper
      withBorder
      p="xl"
      className={classes.drop}
      data-over={over || undefined}
      onDragOver={(e) => {
        e.preventDefault();
        setOver(true);
      }}
      onDragLeave={() => setOver(false)}
      onDrop={drop}
    >
      {send.isPending ? (
        <Stack gap="xs" w="100%">
          <Text role="status">
            {part < 1 ? i18n.t("{name} is on its way…", { name }) : i18n.t("The node looks at {name}…", { name })}
          </Text>
          <Progress value={percent} aria-label={i18n.t("Sent: {percent} %", { percent })} />
          <Group justify="space-between">
            <Text size="sm">{i18n.t("Sent: {percent} %", { percent })}</Text>
            <Button variant="default" size="xs" onClick={() => stop.current?.abort()}>
              {i18n.t("Cancel")}
            </Button>
          </Group>
        </Stack>
      ) : (
        <Stack align="center" gap="xs">
          <Text fw={600}>{i18n.t("Drop a file here")}</Text>
          <FileButton onChange={take} accept=".csv,.txt,.tsv,.xlsx,.vcf,.vcard,.ics,.vcs">
            {(props) => <Button {...props}>{i18n.t("Choose a file…")}</Button>}
          </FileButton>
          <Text size="sm" ta="center">
            {i18n.t("A table (Excel or CSV), contacts (vCard) or a calendar. Nothing is changed before you say so.")}
          </Text>
        </Stack>
      )}
      {failed && (
        <Alert color="red" mt="md" title={i18n.t("{name} was not taken", { name })}>
          {plain(send.error.message)}
        </Alert>
      )}
    </Paper>
  );
}
